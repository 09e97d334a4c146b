import { Permit } from '@synod/access';
import { ManualTime } from '@synod/metadata/testing';
import { SynodError } from '@synod/runtime';
import { ThinTransactions } from './thin-transactions';

type Arguments = ConstructorParameters<typeof ThinTransactions>;

it('a commit stays unknown until a repeat learns the decision', async () => {
  const time = new ManualTime();
  const commit = jest
    .fn()
    .mockRejectedValueOnce(new SynodError('overloaded', 'busy'))
    .mockRejectedValueOnce(new SynodError('outcome-unknown', 'lost'))
    .mockRejectedValueOnce(new SynodError('overloaded', 'busy'))
    .mockResolvedValueOnce({ outcome: { state: 'aborted', attempt: 1 }, conflict: false, reason: 'expired' });
  const parts = {
    clock: time,
    timers: time,
    random: { bytes: (size: number) => Buffer.alloc(size) },
    routing: { shardOf: () => 0 },
    timestamps: { next: () => Promise.resolve(1n) },
    holds: { hold: () => ({ release: () => undefined }) },
    commits: { commit },
  } as unknown as Arguments[1];
  const thin = new ThinTransactions('t1', parts, { sessionsMax: 1, sessionIdleUs: 1_000 } as Arguments[2]);
  const { name } = await thin.begin(Permit.OPEN);
  thin.put(Permit.OPEN, name, Buffer.from('a'), Buffer.from('1'));
  for (const kind of ['overloaded', 'outcome-unknown', 'outcome-unknown', 'unavailable'])
    await expect(thin.commit(Permit.OPEN, name)).rejects.toMatchObject({ kind });
});
