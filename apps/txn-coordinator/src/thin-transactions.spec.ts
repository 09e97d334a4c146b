import { Permit } from '@synod/access';
import { ManualTime } from '@synod/metadata/testing';
import { SynodError } from '@synod/runtime';
import { ThinTransactions } from './thin-transactions';

type Arguments = ConstructorParameters<typeof ThinTransactions>;

const MEGABYTE = Buffer.alloc(1_000_000);

function thinWith(commit: jest.Mock): ThinTransactions {
  const time = new ManualTime();
  let ts = 0n;
  const read = async (_keys: unknown, _ts: unknown, _limits: unknown, admit: (values: unknown[]) => void) => {
    const values = [{ value: MEGABYTE, version: 1n }];
    admit(values);
    return values;
  };
  const parts = {
    clock: time,
    timers: time,
    random: { bytes: (size: number) => Buffer.alloc(size) },
    routing: { shardOf: () => 0 },
    timestamps: { next: () => Promise.resolve(++ts) },
    holds: { hold: () => ({ release: () => undefined }) },
    reader: { read },
    commits: { commit },
  } as unknown as Arguments[1];
  return new ThinTransactions('t1', parts, { sessionsMax: 100, sessionIdleUs: 1_000 } as Arguments[2]);
}

it('a commit stays unknown until a repeat learns the decision', async () => {
  const commit = jest
    .fn()
    .mockRejectedValueOnce(new SynodError('overloaded', 'busy'))
    .mockRejectedValueOnce(new SynodError('outcome-unknown', 'lost'))
    .mockRejectedValueOnce(new SynodError('overloaded', 'busy'))
    .mockResolvedValueOnce({ outcome: { state: 'aborted', attempt: 1 }, conflict: false, reason: 'expired' });
  const thin = thinWith(commit);
  const { name } = await thin.begin(Permit.OPEN);
  thin.put(Permit.OPEN, name, Buffer.from('a'), Buffer.from('1'));
  for (const kind of ['overloaded', 'outcome-unknown', 'outcome-unknown', 'unavailable'])
    await expect(thin.commit(Permit.OPEN, name)).rejects.toMatchObject({ kind });
});

it('open transactions share a budget for what they read and write, until they commit or roll back', async () => {
  const thin = thinWith(jest.fn().mockResolvedValue({ outcome: { state: 'committed', commitTs: 99n } }));
  const [permit, key] = [Permit.OPEN, Buffer.from('a')];
  const begin = async () => (await thin.begin(permit)).name;
  const [writer, reader, late] = [await begin(), await begin(), await begin()];
  for (let count = 0; count < 100; count++) thin.put(permit, writer, key, MEGABYTE);
  for (let count = 0; count < 48; count++) await thin.get(permit, reader, Buffer.from(`${count}`));
  expect(() => thin.put(permit, late, key, MEGABYTE)).toThrow('too many bytes in open transactions');
  await expect(thin.get(permit, late, key)).rejects.toMatchObject({ kind: 'overloaded' });

  const committed = await thin.commit(permit, writer);
  thin.put(permit, late, key, MEGABYTE);
  expect(await thin.commit(permit, writer)).toEqual(committed);
  thin.rollback(permit, reader);
  for (let count = 0; count < 48; count++) await thin.get(permit, late, Buffer.from(`${count}`));
});
