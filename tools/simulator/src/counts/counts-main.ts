import { calmBut } from '@synod/simulation';
import type { SimulatedCluster } from '../simulated-cluster';
import { CodeCounts, type CodeWork, isProduct } from './code-counts';
import { CountingWorld, noWork, type Work } from './counting-world';
import { coordinationPut, get, KEYS, type Load, put, run, startCluster, transferAmong } from './operations';
import { countRecordWrites } from './record-writes';
import { prepareOrders } from './orders';
import { countRoundTrips, LAYOUTS, type RoundTripCounts } from './round-trips';
import { countScale, type ScaleCounts, SCALES } from './scale';

/** Work for one operation. */
export interface Counts {
  /** Work of all processes of each service. */
  readonly services: Readonly<Record<(typeof SERVICES)[number], Work>>;
  /** Work of the product's code in all processes. */
  readonly code: CodeWork;
  /** Work of the source files with the most calls. */
  readonly files: Readonly<Record<string, CodeWork>>;
}

const SERVICES = ['client', 'storage', 'consensus', 'coordinator'] as const;
const CLIENTS = 8;
const FILES_SHOWN = 30;

/** Load, or a function that prepares the cluster for one. */
type Planned = Load | ((cluster: SimulatedCluster) => Promise<Load>);

const LOADS: Readonly<Record<string, Planned>> = {
  'put, 1 in flight': { operation: put, clients: 1, inflight: 1, periodUs: 1_000_000 },
  'put, 16 in flight': { operation: put, clients: 1, inflight: 16, periodUs: 500_000 },
  'put, 16 in flight, 8 processes': { operation: put, clients: CLIENTS, inflight: 2, periodUs: 500_000 },
  'put, 256 in flight': { operation: put, clients: 1, inflight: 256, periodUs: 100_000 },
  'get, 16 in flight': { operation: get, clients: 1, inflight: 16, periodUs: 200_000 },
  'transfer, 1 in flight': { operation: transferAmong(KEYS), clients: 1, inflight: 1, periodUs: 1_000_000 },
  'transfer, 32 in flight': { operation: transferAmong(KEYS), clients: 1, inflight: 32, periodUs: 500_000 },
  'transfer among 10 accounts, 32 in flight': {
    operation: transferAmong(10),
    clients: 1,
    inflight: 32,
    periodUs: 3_000_000,
  },
  'coordination.put, 16 in flight': { operation: coordinationPut, clients: 1, inflight: 16, periodUs: 200_000 },
  'order after splits, 16 in flight': async (cluster) => ({
    operation: await prepareOrders(cluster),
    clients: 1,
    inflight: 16,
    // In a shorter time, a few conflicts decide the counts.
    periodUs: 1_500_000,
  }),
};

/**
 * Prints, as JSON, the work for one operation in a simulated default cluster. The counts include background work, and do not depend on
 * the machine. They leave out HTTP/2 and the metrics, which the simulator does not run. Then prints the round trips across three zones,
 * and the work in large clusters.
 * @param only pattern that selects loads by name; by default all but the largest cluster, which takes minutes
 */
async function main(only: RegExp): Promise<void> {
  const loads = Object.entries(LOADS).filter(([name]) => only.test(name));
  const counts: Record<string, Counts | RoundTripCounts | ScaleCounts> = loads.length > 0 ? await countWork(loads) : {};
  for (const [name, layout] of Object.entries(LAYOUTS))
    if (only.test(name)) counts[name] = await countRoundTrips(layout);
  if (only.test('writes after a split')) counts['writes after a split'] = await countRecordWrites();
  for (const [name, scale] of Object.entries(SCALES)) if (only.test(name)) counts[name] = await countScale(scale);
  process.stdout.write(`${JSON.stringify(counts, undefined, 2)}\n`);
}

async function countWork(loads: readonly [string, Planned][]): Promise<Record<string, Counts>> {
  const code = new CodeCounts(__filename);
  const world = new CountingWorld({ seed: 1, shape: calmBut({ codec: true }), traceLines: 0 });
  world.countAllocations();
  const cluster = await startCluster(world, { coordinators: 1, clients: CLIENTS });
  const counts: Record<string, Counts> = {};
  for (const [name, planned] of loads) {
    const load = typeof planned === 'function' ? await planned(cluster) : planned;
    // The warm-up opens connections and sessions.
    await run(cluster, { ...load, periodUs: load.periodUs / 2 });
    world.reset();
    code.take();
    const operations = await run(cluster, load);
    counts[name] = countsOf(world, code.take(), operations);
  }
  code.stop();
  return counts;
}

function countsOf(world: CountingWorld, byFile: ReadonlyMap<string, CodeWork>, operations: number): Counts {
  const share = <T extends object>(zero: T, parts: readonly T[]): T => {
    const mean = (kind: string): number =>
      Number((parts.reduce((sum, part) => sum + (part[kind as keyof T] as number), 0) / operations).toPrecision(3));
    return Object.fromEntries(Object.keys(zero).map((kind) => [kind, mean(kind)])) as T;
  };
  const workOf = (service: string): Work[] =>
    [...world.work].filter(([node]) => node.startsWith(service)).map(([, work]) => work);
  const services = SERVICES.map((service) => [service, share(noWork(), workOf(service))]);
  const product = [...byFile].filter(([file]) => isProduct(file));
  const noCode = { calls: 0, closures: 0 };
  const busiest = product.toSorted(([, a], [, b]) => b.calls - a.calls).slice(0, FILES_SHOWN);
  return {
    services: Object.fromEntries(services) as Counts['services'],
    code: share(
      noCode,
      product.map(([, work]) => work),
    ),
    files: Object.fromEntries(busiest.map(([file, work]) => [file, share(noCode, [work])])),
  };
}

void main(new RegExp(process.argv[2] ?? '^(?!.* on 100 nodes)'));
