import { ActiveShards, REST_US_MAX } from './active-shards';

it('a quiet shard rests unless a task needs it, and returns after an event or for one tick after a long time', () => {
  let nowUs = 0;
  const active = new ActiveShards({ monotonicUs: () => nowUs });
  const after = (us: number): number[] => {
    nowUs += us;
    active.update((shard) => shard === 0);
    return active.shards;
  };
  for (const shard of [0, 1, 2, 3]) active.add(shard);
  expect([after(0), after(60_000_000)]).toEqual([[0, 1, 2, 3], [0]]);
  active.remove(3);
  for (const shard of [1, 3]) active.touch(shard);
  expect([after(0), after(REST_US_MAX), after(0)]).toEqual([[0, 1], [0, 2], [0]]);
});
