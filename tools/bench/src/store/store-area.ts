import { connect } from '@synod/sdk';
import { closedLoop, whole } from '../measure';
import { ClientProcesses, type Target } from './client-processes';
import { Comparison, type Side } from './comparison';
import { type Draw, fill, uniform, zipf } from './keys';
import { startPostgres, startRedis } from './peers';
import { type NamedCluster, startBothSettings, startSynod, type SynodCluster } from './synod-cluster';
import type { System } from './system';
import {
  type Clients,
  fillTable,
  keyOf,
  operationOf,
  VALUE_BYTES,
  valueOf,
  type WorkloadName,
  WORKLOADS,
} from './workloads';

export const KEYS = 100_000;
const MANY_KEYS = 3_000_000;
const INFLIGHT = [1, 16, 256];
const CLIENT_PROCESSES = 8;
export const LARGE_VALUE_BYTES = 10 << 10;
/** Duration of the warm-up. V8 needs this long to optimize eight processes on two cores. */
export const WARM_UP_SECONDS = 30;
const STARTING = 'put after a start, 256 in flight';
const GROWN = 'put, 256 in flight, 3 million keys';

/** Running system, with its addresses and this process's client. */
interface Running {
  readonly name: string;
  readonly system: System;
  readonly target: Target;
  readonly client: Clients[keyof Clients];
}

/**
 * Compares three replicas of Synod, with fixed and with automatic shards, with one durable Redis server, and for lists with one PostgreSQL server.
 * @param keys number of keys in each system; a multiple of 1,000
 */
export async function storeArea(say: (text: string) => void, only: RegExp, keys = KEYS): Promise<string> {
  const comparison = new Comparison(say, only);
  const [redis, postgres] = [await startRedis(), await startPostgres()];
  if (redis === undefined) say('without Redis: needs redis-server');
  if (postgres === undefined) say('without PostgreSQL: needs postgres (Debian: postgresql)');
  const clusters = await startBothSettings(say);
  const running = clusters.map((system): Running => ({
    name: system.name,
    system,
    target: { system: 'synod', endpoints: system.endpoints },
    client: system.synod,
  }));
  if (redis)
    running.unshift({
      name: 'redis',
      system: redis,
      target: { system: 'redis', port: redis.port },
      client: redis.redis,
    });
  if (postgres)
    running.unshift({
      name: 'postgres',
      system: postgres,
      target: { system: 'postgres', port: postgres.port },
      client: postgres.pool,
    });
  const sides = (
    onRedis: (client: Clients['redis']) => Promise<unknown>,
    onSynod: (cluster: SynodCluster) => () => Promise<unknown>,
  ) => [
    redis && { name: 'redis', system: redis, operation: () => onRedis(redis.redis) },
    ...clusters.map((system) => ({ name: system.name, system, operation: onSynod(system) })),
  ];
  const largePuts = (draw: Draw, size: number) =>
    sides(
      (client) => client.set(keyOf(draw()), valueOf(size)),
      (cluster) => putter(cluster, draw, size),
    );
  try {
    for (const cluster of only.test(STARTING) ? clusters : []) {
      const side = { system: cluster, operation: putter(cluster, uniform(keys)) };
      await comparison.runOverTime(`${STARTING} (${cluster.name})`, 256, side, [2, 5, 10, 20, 30]);
    }
    say('filling and warming up');
    if (postgres) await fillTable(postgres.pool, keys);
    await fill(keys, (index) =>
      Promise.all([
        ...clusters.map(({ synod }) => synod.kv.put(keyOf(index), valueOf())),
        redis?.redis.set(keyOf(index), valueOf()),
      ]),
    );
    for (const cluster of clusters) await closedLoop(64, WARM_UP_SECONDS, putter(cluster, uniform(keys)));
    for (const workload of ['put', 'get'] as const) {
      for (const count of INFLIGHT)
        await comparison.run(`${workload}, ${count} in flight`, count, fromHere(running, workload, uniform(keys)));
      await comparison.run(`${workload}, 256 in flight, Zipf`, 256, fromHere(running, workload, zipf(keys)));
    }
    for (const workload of ['coordination.put', 'first 20 rows of a prefix'] as const)
      await comparison.run(`${workload}, 16 in flight`, 16, fromHere(running, workload, uniform(keys)));
    await compareFromProcesses(comparison, running, keys, only);
    for (const cluster of clusters) await compareHotKey(comparison, cluster);
    const increments = sides(
      (client) => client.incr('counter'),
      (cluster) => () => cluster.synod.kv.increment('counter'),
    );
    await comparison.run('increment of one key, 64 in flight', 64, increments);
    for (const count of INFLIGHT)
      await comparison.run(
        `put of 10 KiB, ${count} in flight`,
        count,
        largePuts(uniform(keys / 10), LARGE_VALUE_BYTES),
      );
    await comparison.run('put of 1 MiB, 64 in flight', 64, largePuts(uniform(256), 1 << 20));
  } finally {
    await Promise.all(running.map(({ system }) => system.remove()));
  }
  if (only.test(GROWN)) await compareGrown(comparison, say);
  return comparison.toString();
}

/** Returns a side for each system that offers a workload. This process is the client. */
function fromHere(running: readonly Running[], workload: WorkloadName, draw: Draw): Side[] {
  return offering(running, workload).map(({ name, system, target, client }) => ({
    name,
    system,
    operation: operationOf(workload, target.system, client, draw),
  }));
}

/** Compares each workload with 16 calls in flight, which come from eight processes. */
async function compareFromProcesses(
  comparison: Comparison,
  running: readonly Running[],
  keys: number,
  only: RegExp,
): Promise<void> {
  const rowOf = (workload: WorkloadName): string => `${workload}, 16 in flight, ${CLIENT_PROCESSES} processes`;
  const workloads = (Object.keys(WORKLOADS) as WorkloadName[]).filter((workload) => only.test(rowOf(workload)));
  if (workloads.length === 0) return;
  const clients = new ClientProcesses(CLIENT_PROCESSES);
  try {
    for (const workload of workloads) {
      const sides = offering(running, workload).map(({ name, system, target }) => ({
        name,
        system: { processes: () => [...clients.processes(), ...system.processes()] },
        load: (inflight: number, seconds: number) => clients.run({ target, workload, keys, inflight, seconds }),
      }));
      // The new processes must compile their code first.
      for (const { load } of sides) await load(16, WARM_UP_SECONDS / 3);
      await comparison.run(rowOf(workload), 16, sides);
    }
  } finally {
    await clients.remove();
  }
}

function offering(running: readonly Running[], workload: WorkloadName): Running[] {
  return running.filter(({ target }) => target.system in WORKLOADS[workload]);
}

/**
 * Compares three ways to read one hot key: from the leader, from any replica, and from the SDK's cache.
 * The last two may return values that are up to 100 ms stale.
 */
async function compareHotKey(comparison: Comparison, system: NamedCluster): Promise<void> {
  await using uncached = await connect({ endpoints: system.endpoints, cacheBytes: 0 });
  const [key, recent] = [keyOf(0), { maxAgeMs: 100 }];
  await comparison.run(`get of one key, 256 in flight (${system.name})`, 256, [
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
