import { FaultyDisk } from './testing/faulty-disk';
import { Wal } from './wal';

it('the last batch survives a start that fails to write its new copy', async () => {
  const options = { folder: 'wal', onRecord: () => undefined };
  const first = new FaultyDisk();
  const wal = await Wal.open({ ...options, disk: first });
  for (const text of ['first', 'last']) await wal.append([{ kind: 1, group: 'g', payload: Buffer.from(text) }]);

  const disk = first.afterPowerCut(() => false);
  disk.failing = { call: 'write', code: 'ENOSPC' };
  await expect(Wal.open({ ...options, disk })).rejects.toMatchObject({ code: 'ENOSPC' });

  disk.failing = undefined;
  const replayed: string[] = [];
  await Wal.open({ ...options, disk, onRecord: ({ payload }) => replayed.push(payload.toString()) });
  expect(replayed).toEqual(['first', 'last']);
});
