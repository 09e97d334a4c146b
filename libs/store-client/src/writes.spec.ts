import type { ConditionalWrite } from '@synod/messages';
import { following, type Mutated } from '@synod/routing';
import { SynodError, UNLIMITED } from '@synod/runtime';
import { MemoryCluster } from './testing';
import { type Change, writeConditionally, Writes } from './writes';

const KEY = Buffer.from('key');
const PLAN: ConditionalWrite = {
  kind: 'conditional',
  key: KEY,
  checks: [{ key: KEY, version: 0n }],
  writes: [{ key: KEY, value: Buffer.from('new') }],
};

/** Returns writes whose shard and group give these answers, and the steps that they take. Their transactions are real. */
function bench(shard: Mutated['outcome'] | Error, group: 'written' | 'refused' | Error = 'refused') {
  const cluster = new MemoryCluster(1);
  const client = cluster.client();
  const steps: string[] = [];
  async function answer<T>(step: string, result: T | Error): Promise<T> {
    steps.push(step);
    if (result instanceof Error) throw result;
    return result;
  }
  const writes = new Writes({
    routing: client.routing,
    direct: {
      get: (key) => client.direct.get(key),
      mutate: async () => ({ outcome: await answer('shard', shard), number: 3, ts: 7n }),
    },
    groups: { commit: () => answer('group', group), announce: () => undefined },
    transactions: client.transactions,
  });
  const change: Change<string> = {
    plan: PLAN,
    written: (version) => `written at ${version}`,
    retry: () => answer('transaction', 'retried'),
  };
  const commit = (own: Partial<Change<string>> = {}) =>
    cluster.time.until(writes.commit({ ...change, ...own }, UNLIMITED));
  return { time: cluster.time, client, writes, steps, commit };
}

it.each([
  ['written', 'refused', 'written at 7', ['shard']],
  ['mismatch', 'refused', 'retried', ['shard', 'transaction']],
  ['spread', 'written', 'written at undefined', ['shard', 'group']],
  ['spread', 'refused', 'retried', ['shard', 'group', 'transaction']],
] as const)('a plan that is %s at its shard, and would be %s in a group, is %s', async (shard, group, result, path) => {
  const { commit, steps } = bench(shard, group);
  expect([await commit(), steps]).toEqual([result, path]);
});

it('a change without a plan runs only its transaction', async () => {
  const { commit, steps } = bench('written');
  expect([await commit({ plan: undefined }), steps]).toEqual(['retried', ['transaction']]);
});

it('only a shard can name the check that decides a change', async () => {
  const mismatched = (check: number): string => `check ${check}`;
  expect(await bench('mismatch').commit({ mismatched })).toBe('check 3');
  expect(await bench('spread').commit({ mismatched })).toBe('retried');
});

it('a plan that may have been written is not retried', async () => {
  const lost = new SynodError('outcome-unknown', 'no answer');
  for (const { commit, steps } of [bench(lost), bench('spread', lost)]) {
    await expect(commit()).rejects.toBe(lost);
    expect(steps).not.toContain('transaction');
  }
});

it('a successor never commits in a group', async () => {
  const { writes, steps } = bench('spread', 'written');
  expect([await writes.send(following(PLAN, PLAN), UNLIMITED), steps]).toEqual([{ outcome: 'refused' }, ['shard']]);
});

it('the transaction of a conditional write makes its checks', async () => {
  const { writes, client, time } = bench('spread');
  const write = () => time.until(writeConditionally({ writes }, PLAN));
  expect([await write(), await write()]).toEqual([
    { outcome: 'written', number: 0 },
    { outcome: 'mismatch', number: 0 },
  ]);
  expect(String(await time.until(client.kv.get(KEY)))).toBe('new');
});
