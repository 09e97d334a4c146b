import { calmBut, World } from '@synod/simulation';
import { withDistance } from '../distance';
import { type ClientHost, endOfFailure } from '../workload/workload';
import {
  coordinationGet,
  coordinationPut,
  get,
  indexPage,
  KEYS,
  type Operation,
  page,
  put,
  recordGet,
  recordInsert,
  startCluster,
  transferAmong,
  uniqueLookUp,
} from './operations';
import { prepareOrders } from './orders';

/** Figures of one cluster, by load: the median latency in round trips, or the operations in a second where the name says so. */
export type RoundTripCounts = Record<string, number>;

export interface Layout {
  readonly roundTripUs: number;
  /** Whether one zone leads, with the oracle on a lease. */
  readonly isLeased?: true;
}

/** Calls that follow each other in so many loops, or that arrive at random moments. */
type Load = { readonly operation: Operation; readonly count: number } & (
  { readonly loops: number } | { readonly perSecond: number }
);

const SECOND_US = 1_000_000;
const transfer = transferAmong(KEYS);

export const LAYOUTS: Readonly<Record<string, Layout>> = {
  'round trips at 35 ms': { roundTripUs: 35_000 },
  'round trips at 120 ms': { roundTripUs: 120_000 },
  'round trips at 300 ms': { roundTripUs: 300_000 },
  'round trips at 35 ms, leader zone and lease': { roundTripUs: 35_000, isLeased: true },
  'round trips at 120 ms, leader zone and lease': { roundTripUs: 120_000, isLeased: true },
};

const LOADS: Readonly<Record<string, Load>> = {
  put: { operation: put, loops: 1, count: 30 },
  'put, 200 a second': { operation: put, perSecond: 200, count: 300 },
  get: { operation: get, loops: 1, count: 30 },
  'get, 200 a second': { operation: get, perSecond: 200, count: 200 },
  page: { operation: page, loops: 1, count: 20 },
  transfer: { operation: transfer, loops: 1, count: 30 },
  'transfer, 40 a second': { operation: transfer, perSecond: 40, count: 120 },
  'transfers among 10 accounts in a second': { operation: transferAmong(10), loops: 32, count: 150 },
  'coordination.put': { operation: coordinationPut, loops: 1, count: 20 },
  'coordination.put, 200 a second': { operation: coordinationPut, perSecond: 200, count: 200 },
  'coordination.get': { operation: coordinationGet, loops: 1, count: 20 },
  'coordination.get, 200 a second': { operation: coordinationGet, perSecond: 200, count: 200 },
  'record insert': { operation: recordInsert, loops: 1, count: 25 },
  'record get': { operation: recordGet, loops: 1, count: 10 },
  'page of an index': { operation: indexPage, loops: 1, count: 10 },
  'findOne by a unique index': { operation: uniqueLookUp, loops: 1, count: 10 },
};

/** Runs all loads on a cluster in three zones, from a client outside of them. */
export async function countRoundTrips({ roundTripUs, isLeased }: Layout): Promise<RoundTripCounts> {
  const world = new World({ seed: 1, shape: withDistance(calmBut({ codec: true }), roundTripUs), traceLines: 0 });
  const cluster = await startCluster(world, {
    coordinators: 3,
    clients: 1,
    undisturbed: true,
    roundTripUs,
    oracleLease: isLeased === true,
  });
  if (isLeased) void cluster.admin.changeSettings({ leaderZone: 'zone-2' });
  await world.run(world.now + 15 * SECOND_US);
  const host = cluster.clients[0]?.host as ClientHost;
  const counts: RoundTripCounts = {};
  let failed = 0;
  const measure = async (name: string, load: Load): Promise<void> => {
    const startUs = world.now;
    const times = await latenciesUs(world, host, load);
    const median = times.sort((a, b) => a - b)[times.length >> 1] ?? NaN;
    const figure = name.endsWith('in a second')
      ? (times.length * SECOND_US) / (world.now - startUs)
      : median / roundTripUs;
    counts[name] = Number(figure.toFixed(2));
    failed += load.count - times.length;
  };
  for (const [name, load] of Object.entries(LOADS)) await measure(name, load);
  await measure('order after splits', { operation: await prepareOrders(cluster), loops: 1, count: 15 });
  return { ...counts, 'failed operations': failed };
}

/** Returns the latency of each operation of a load that succeeds. */
async function latenciesUs(world: World, host: ClientHost, load: Load): Promise<number[]> {
  const times: number[] = [];
  let [started, ended] = [0, 0];
  const once = async (): Promise<void> => {
    const startUs = world.now;
    started++;
    await load
      .operation(host, `key/${host.random.below(KEYS)}`)
      .then(() => times.push(world.now - startUs), endOfFailure);
    ended++;
  };
  const loop = async (): Promise<void> => {
    while (started < load.count) await once();
  };
  if ('loops' in load) for (let index = 0; index < load.loops; index++) host.timers.after(0, () => void loop());
  else {
    const draws = world.draws('plan', `arrivals at ${world.now}`);
    for (let index = 0, atUs = 0; index < load.count; index++)
      host.timers.after((atUs += draws.exponential(SECOND_US / load.perSecond)), () => void once());
  }
  if (!(await world.run(() => ended === load.count, 600 * SECOND_US))) throw new Error('the operations did not end');
  return times;
}
