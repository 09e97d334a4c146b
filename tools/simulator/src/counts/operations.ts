import { DEFAULT_LOG_LIMITS } from '@synod/groups';
import type { Collection } from '@synod/sdk';
import type { World } from '@synod/simulation';
import { TableStore } from '@synod/table-engine';
import { SpanTracer, StepBook } from '@synod/tracing';
import { StorageNode } from '../../../../apps/storage-shard/src/node/storage-node';
import { type ClusterShape, SimulatedCluster } from '../simulated-cluster';
import { TABLES_FOLDER } from '../storage-engine';
import type { ClientHost } from '../workload/workload';

export type Operation = (host: ClientHost, key: string) => Promise<unknown>;

export interface Load {
  readonly operation: Operation;
  readonly clients: number;
  /** Number of calls in flight from each client. */
  readonly inflight: number;
  /** Length of the counted period, in virtual microseconds. */
  readonly periodUs: number;
}

export const KEYS = 100_000;
const VALUE = 'x'.repeat(100);
export const put: Operation = ({ client }, key) => client.kv.put(key, VALUE);
export const get: Operation = ({ client }, key) => client.kv.get(key);
export const coordinationPut: Operation = ({ client }, key) => client.coordination.put(key, VALUE);
export const coordinationGet: Operation = ({ client }, key) => client.coordination.get(key);
export const page: Operation = ({ client }, start) =>
  client.store.firstPage({ start: Buffer.from(start), end: Buffer.from('l') }, { limit: 20 });

const collections = new WeakMap<ClientHost, Promise<Collection>>();
const INDEXES = { byGroup: ['group'], byName: { fields: ['name'], unique: true } };

function onCollection(operation: (items: Collection, id: string) => Promise<unknown>): Operation {
  return async (host, id) => {
    const items =
      collections.get(host) ??
      host.client.collection('items', { key: ['id'], indexes: INDEXES }).then(() => host.client.collection('items'));
    collections.set(host, items);
    return operation(await items, id);
  };
}

export const recordInsert: Operation = (host, key) =>
  onCollection((items, id) => items.insert({ id, name: id, group: 1 }))(host, `${key}/${host.clock.monotonicUs()}`);
export const recordGet = onCollection((items, id) => items.get({ id }));
export const uniqueLookUp = onCollection((items, name) => items.findOne({ name }));
export const indexPage = onCollection((items) => items.find({ group: 1 }, { index: 'byGroup' }).page({ limit: 20 }));

/** Returns a transfer between two of `accounts` accounts. */
export function transferAmong(accounts: number): Operation {
  return ({ client, random }) => {
    const from = random.below(accounts);
    const keys = [from, (from + 1 + random.below(accounts - 1)) % accounts].map((account) => `account/${account}`);
    return client.transaction(async (tx) => {
      const balances = await Promise.all(keys.map((key) => tx.get(key)));
      keys.forEach((key, index) => tx.put(key, String(Number(balances[index] ?? 0) + (index === 0 ? -1 : 1))));
    });
  };
}

/** Runs a load, and returns the number of operations. A failed operation fails the simulation. */
export async function run({ world, clients }: SimulatedCluster, load: Load): Promise<number> {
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

/** Starts a default cluster, and waits until it rests. */
export async function startCluster(
  world: World,
  own: Pick<ClusterShape, 'coordinators' | 'clients'> & Partial<ClusterShape>,
): Promise<SimulatedCluster> {
  const shape = { consensus: 3, storage: 3, shards: 16, ...own };
  const cluster = new SimulatedCluster(world, { ...shape, sessionRetentionMs: 600_000, logLimits: DEFAULT_LOG_LIMITS });
  // Every real process has a tracer, so the counts include what it costs a call without a trace id.
  cluster.tracerOf = (_, ports) => new SpanTracer(new StepBook(ports));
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
