import { ManualTime } from '@synod/metadata/testing';
import type { ShardRouter } from '@synod/routing';
import { type Call, waitFor } from '@synod/runtime';
import { unwritableShards } from './write-check';

/** Checks shards of which some never answer. Returns the failed ones, the simulated time, and the most requests at a time. */
async function check(shardCount: number, hangs: (shard: number) => boolean) {
  const time = new ManualTime();
  const waits = { clock: time, timers: time };
  const load = { now: 0, most: 0 };
  const send = ({ shard }: { shard: number }, { call }: { call: Call }): Promise<unknown> => {
    load.most = Math.max(load.most, ++load.now);
    const answer = new Promise<void>((resolve) => hangs(shard) || time.after(10_000, resolve));
    return waitFor(waits, call, answer, `shard ${shard}`).finally(() => load.now--);
  };
  const shards = Array.from({ length: shardCount }, (_, shard) => shard);
  const startUs = time.monotonicUs();
  const failed = await time.until(unwritableShards({ send, waits } as unknown as ShardRouter, shards));
  return { failed, seconds: (time.monotonicUs() - startUs) / 1e6, most: load.most };
}

it('the check of writes finds the shards that hang among thousands, with a bounded number of requests at a time', async () => {
  const { failed, most } = await check(3_000, (shard) => shard % 1_000 === 7);
  expect(failed.map(({ shard }) => shard)).toEqual([7, 1_007, 2_007]);
  expect(most).toBe(256);
});

it('the check of writes ends in time if all shards hang, and does not pass those that it has not asked', async () => {
  const { failed, seconds } = await check(3_000, () => true);
  expect(failed).toHaveLength(3_000);
  expect(failed.at(-1)?.reason).toContain('was not asked');
  expect(seconds).toBeLessThanOrEqual(15);
});
