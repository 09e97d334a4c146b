import { randomBytes } from 'node:crypto';
import { connect } from '@synod/sdk';
import { closedLoop, whole } from '../measure';
import { Comparison } from './comparison';
import { type Draw, fill, uniform, zipf } from './keys';
import { startRedis } from './peers';
import { startSynod, type SynodCluster } from './synod-cluster';

export const KEYS = 100_000;
const MANY_KEYS = 3_000_000;
const INFLIGHT = [1, 64, 256, 1_024];
const VALUE_BYTES = 100;
export const LARGE_VALUE_BYTES = 10 << 10;
/** Duration of the warm-up. V8 needs this long to optimize eight processes on two cores. */
export const WARM_UP_SECONDS = 30;
const STARTING = 'put after a start, 256 in flight';
const GROWN = 'put, 256 in flight, 3 million keys';

/** Random bytes for benchmark values, so that no storage engine benefits from compression. */
const NOISE = randomBytes(8 << 20);

/** Compares single-key operations on three replicas of Synod with one durable Redis server. */
export async function storeArea(say: (text: string) => void, only: RegExp): Promise<string> {
  const comparison = new Comparison(say, only);
  const peer = await startRedis();
  if (peer === undefined) say('without Redis: needs redis-server');
  const cluster = await startSynod(say);
  const { kv } = cluster.synod;
  const sides = (onRedis: () => Promise<unknown> | undefined, operation: () => Promise<unknown>) => [
    peer && { name: 'redis', system: peer, operation: () => onRedis() as Promise<unknown> },
    { name: 'synod', system: cluster, operation },
  ];
  const puts = (draw: Draw, size = VALUE_BYTES) =>
    sides(() => peer?.redis.set(keyOf(draw()), valueOf(size)), putter(cluster, draw, size));
  const gets = (draw: Draw) =>
    sides(
      () => peer?.redis.getBuffer(keyOf(draw())),
      () => kv.getBytes(keyOf(draw())),
    );
  try {
    if (only.test(STARTING)) {
      const side = { system: cluster, operation: putter(cluster, uniform(KEYS)) };
      await comparison.runOverTime(STARTING, 256, side, [2, 5, 10, 20, 30]);
    }
    say('filling and warming up');
    await fill(KEYS, (index) =>
      Promise.all([kv.put(keyOf(index), valueOf()), peer?.redis.set(keyOf(index), valueOf())]),
    );
    await closedLoop(64, WARM_UP_SECONDS, putter(cluster, uniform(KEYS)));
    for (const count of INFLIGHT) await comparison.run(`put, ${whole(count)} in flight`, count, puts(uniform(KEYS)));
    await comparison.run('put, 256 in flight, Zipf', 256, puts(zipf(KEYS)));
    for (const count of INFLIGHT) await comparison.run(`get, ${whole(count)} in flight`, count, gets(uniform(KEYS)));
    await comparison.run('get, 256 in flight, Zipf', 256, gets(zipf(KEYS)));
    await compareHotKey(comparison, cluster);
    await comparison.run(
      'increment of one key, 64 in flight',
      64,
      sides(
        () => peer?.redis.incr('counter'),
        () => kv.increment('counter'),
      ),
    );
    for (const count of INFLIGHT) {
      await comparison.run(
        `put of 10 KiB, ${whole(count)} in flight`,
        count,
        puts(uniform(KEYS / 10), LARGE_VALUE_BYTES),
      );
    }
    await comparison.run('put of 1 MiB, 64 in flight', 64, puts(uniform(256), 1 << 20));
  } finally {
    await Promise.all([cluster.remove(), peer?.remove()]);
  }
  if (only.test(GROWN)) await compareGrown(comparison, say);
  return comparison.toString();
}

/**
 * Compares three ways to read one hot key: from the leader, from any replica, and from the SDK's cache.
 * The last two may return values that are up to 100 ms stale.
 */
async function compareHotKey(comparison: Comparison, system: SynodCluster): Promise<void> {
  await using uncached = await connect({ endpoints: system.endpoints, cacheBytes: 0 });
  const [key, recent] = [keyOf(0), { maxAgeMs: 100 }];
  await comparison.run('get of one key, 256 in flight', 256, [
    { name: 'leader', system, operation: () => uncached.kv.getBytes(key) },
    { name: 'replicas', system, operation: () => uncached.kv.getBytes(key, recent) },
    { name: 'cache', system, operation: () => system.synod.kv.getBytes(key, recent) },
  ]);
}

/** Benchmarks puts on an empty store and on a store with three million keys. */
async function compareGrown(comparison: Comparison, say: (text: string) => void): Promise<void> {
  const [fresh, grown] = [await startSynod(say), await startSynod(say)];
  try {
    await fill(MANY_KEYS, (index) => {
      if (index % 500_000 === 0) say(`filling: ${whole(index)} of ${whole(MANY_KEYS)} keys`);
      return grown.synod.kv.put(keyOf(index), valueOf());
    });
    const sides = Object.entries({ fresh, grown }).map(([name, system]) => ({
      name,
      system,
      operation: putter(system, uniform(MANY_KEYS)),
    }));
    for (const { operation } of sides) await closedLoop(64, WARM_UP_SECONDS, operation);
    await comparison.run(GROWN, 256, sides);
  } finally {
    await Promise.all([fresh.remove(), grown.remove()]);
  }
}

export function putter({ synod }: SynodCluster, draw: Draw, size = VALUE_BYTES): () => Promise<void> {
  return () => synod.kv.put(keyOf(draw()), valueOf(size));
}

function keyOf(index: number): string {
  return `key/${index}`;
}

function valueOf(size = VALUE_BYTES): Buffer {
  const start = Math.floor(Math.random() * (NOISE.length - size));
  return NOISE.subarray(start, start + size);
}
