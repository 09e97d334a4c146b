import { eventually } from '@synod/harness';
import { connect } from '@synod/sdk';
import { Place } from './test-cluster';

const LOGS = { key: ['id'], indexes: { byLevel: ['level'] } };

let place: Place;
beforeAll(async () => void (place = await Place.find()));
afterAll(() => place.remove());

it('a full disk refuses records and declarations, and accepts every way to delete', async () => {
  const { consensus: endpoints } = await place.start(['--single', '--shards=16']);
  {
    await using synod = await connect({ endpoints });
    const logs = await synod.collection('logs', LOGS);
    await Promise.all([0, 1, 2, 3].map((id) => logs.put({ id, level: id % 2 })));
  }
  place.cluster.kill('SIGTERM');
  await place.cluster.ended();
  // No disk has room for this reserve.
  await place.start(['--single', '--shards=16'], { env: { SYNOD_DISK_RESERVE_BYTES: String(2 ** 50) } });
  await using synod = await connect({ endpoints });
  const logs = await synod.collection('logs', LOGS);
  await eventually('the node is known to be full', async () =>
    (await place.synod(['node', 'list'])).output.includes('full'),
  );
  await expect(logs.put({ id: 0 })).rejects.toMatchObject({ kind: 'no-space' });
  await expect(logs.increment({ id: 0 }, { level: 1 })).rejects.toMatchObject({ kind: 'no-space' });
  await expect(synod.collection('more', LOGS)).rejects.toMatchObject({ kind: 'no-space' });

  expect(await logs.find({ level: 1 }, { index: 'byLevel' }).deleteMany({ id: 'tidy' })).toEqual({
    visited: 2,
    changed: 2,
  });
  expect(await logs.dropIndex('byLevel')).toBe(true);
  expect(await place.synod(['collection', 'drop', 'logs', '--yes'])).toMatchObject({ code: 0 });
  expect(await synod.collections()).toEqual([]);
});
