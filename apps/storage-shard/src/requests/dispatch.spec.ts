import { demandOf } from './dispatch';

it('a conditional write is bulk work by the number of its checks, whatever it writes', () => {
  const key = Buffer.from('k');
  const isBulk = (checkCount: number, writeCount: number) => {
    const checks = Array.from({ length: checkCount }, () => ({ key, version: 0n }));
    const writes = Array.from({ length: writeCount }, () => ({ key, value: key }));
    const mutations = [{ kind: 'conditional', key, checks, writes }] as const;
    return demandOf({ kind: 'mutate', shard: 0, session: 1n, sequence: 1, wait: false, mutations })?.isBulk;
  };
  expect([isBulk(64, 1), isBulk(63, 1_000)]).toEqual([true, false]);
});
