import { DEFAULT_LOG_LIMITS } from '@synod/groups';
import { calmBut } from '@synod/simulation';
import { TableStore } from '@synod/store';
import { StorageNode } from '../../../../apps/storage-shard/src/node/storage-node';
import { SimulatedCluster } from '../simulated-cluster';
import { TABLES_FOLDER } from '../storage-engine';
import type { ClientHost } from '../workload/workload';
import { CodeCounts, type CodeWork } from './code-counts';
import { CountingWorld, noWork, type Work } from './counting-world';

/** Work for one operation. */
export interface Counts {
  /** Work of all processes of each service. */
  readonly services: Readonly<Record<(typeof SERVICES)[number], Work>>;
  /** Work of the product's code in all processes. */
  readonly code: CodeWork;
  /** Work of the source files with the most calls. */
  readonly files: Readonly<Record<string, CodeWork>>;
}

interface Load {
  readonly operation: (host: ClientHost, key: string) => Promise<unknown>;
  readonly clients: number;
  /** Number of calls in flight from each client. */
  readonly inflight: number;
  /** Length of the counted period, in virtual microseconds. */
  readonly periodUs: number;
}

const SERVICES = ['client', 'storage', 'consensus', 'coordinator'] as const;
const CLIENTS = 8;
const KEYS = 100_000;
const FILES_SHOWN = 30;
const VALUE = 'x'.repeat(100);
const put: Load['operation'] = ({ client }, key) => client.kv.put(key, VALUE);
const get: Load['operation'] = ({ client }, key) => client.kv.get(key);
const coordinationPut: Load['operation'] = ({ client }, key) => client.coordination.put(key, VALUE);

/** Returns a transfer between two of `accounts` accounts. */
function transferAmong(accounts: number): Load['operation'] {
  return ({ client, random }) => {
    const from = random.below(accounts);
    const keys = [from, (from + 1 + random.below(accounts - 1)) % accounts].map((account) => `account/${account}`);
    return client.transaction(async (tx) => {
      const balances = await Promise.all(keys.map((key) => tx.get(key)));
      keys.forEach((key, index) => tx.put(key, String(Number(balances[index] ?? 0) + (index === 0 ? -1 : 1))));
    });
  };
}

const LOADS: Readonly<Record<string, Load>> = {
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
    periodUs: 300_000,
  },
  'coordination.put, 16 in flight': { operation: coordinationPut, clients: 1, inflight: 16, periodUs: 200_000 },
};

/**
 * Prints, as JSON, the work for one operation in a simulated default cluster. The counts include background work, and do not depend on
 * the machine. They leave out HTTP/2 and the metrics, which the simulator does not run.
 * @param only pattern that selects loads by name
 */
async function main(only: RegExp): Promise<void> {
  const code = new CodeCounts(__filename);
  const world = new CountingWorld({ seed: 1, shape: calmBut({ codec: true }), traceLines: 0 });
  world.countAllocations();
  const cluster = await startCluster(world);
  const counts: Record<string, Counts> = {};
  for (const [name, load] of Object.entries(LOADS).filter(([each]) => only.test(each))) {
    // The warm-up opens connections and sessions.
    await run(cluster, { ...load, periodUs: load.periodUs / 2 });
    world.reset();
    code.take();
    const operations = await run(cluster, load);
    counts[name] = countsOf(world, code.take(), operations);
  }
  process.stdout.write(`${JSON.stringify(counts, undefined, 2)}\n`);
}

async function startCluster(world: CountingWorld): Promise<SimulatedCluster> {
  const shape = { consensus: 3, storage: 3, coordinators: 1, clients: CLIENTS, shards: 16 };
  const cluster = new SimulatedCluster(world, { ...shape, sessionRetentionMs: 600_000, logLimits: DEFAULT_LOG_LIMITS });
  // Other simulations choose tiny tables.
  cluster.createStorage = async (options) => {
    const node = new StorageNode({
      ...options,
      store: await TableStore.open({ ...options.ports, folder: TABLES_FOLDER }),
    });
    await node.start();
    return node;
  };
  cluster.start();
  if (!(await world.run(() => cluster.healthy))) throw new Error('the cluster did not start');
  await world.run(world.now + 3_000_000);
  return cluster;
}

/** Runs a load, and returns the number of operations. A failed operation fails the simulation. */
async function run({ world, clients }: SimulatedCluster, load: Load): Promise<number> {
  const endUs = world.now + load.periodUs;
  let [operations, loops] = [0, load.clients * load.inflight];
  const loop = async (host: ClientHost): Promise<void> => {
    for (; world.now < endUs; operations++) await load.operation(host, `key/${host.random.below(KEYS)}`);
    loops--;
  };
  for (const { host } of clients.slice(0, load.clients))
    for (let index = 0; index < load.inflight; index++) host?.timers.after(0, () => void loop(host));
  if (!(await world.run(() => loops === 0))) throw new Error('the operations did not end');
  return operations;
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
  const product = [...byFile].filter(([file]) => !/^(tools|libs\/testing)\//.test(file));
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

void main(new RegExp(process.argv[2] ?? ''));
