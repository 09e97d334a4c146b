import { remainingMoves } from '@synod/metadata';
import { Layout } from '@synod/records';
import type { Collection } from '@synod/sdk';
import { calmBut } from '@synod/simulation';
import type { SimulatedCluster } from '../simulated-cluster';
import type { ClientHost } from '../workload/workload';
import { CodeCounts, isProduct } from './code-counts';
import { CountingWorld, type Work } from './counting-world';
import { type Operation, run, startCluster } from './operations';
import { inClient, splitAt } from './split-collection';

export interface Scale {
  /** Number of shards of the collection. */
  readonly shards: number;
  readonly nodes: number;
}

/** Work of all processes, background work included. */
type Cost = Record<'calls' | 'messages' | 'wakeUps', number>;

interface Measured {
  /** Work for one operation. */
  readonly cost: Cost;
  readonly operationsPerSecond: number;
  /** Wake-ups and sent messages of the busiest storage node, against the mean of the storage nodes. */
  readonly busiestNode: number;
  /** The same for the consensus leader, which runs the oracle. */
  readonly oracle: number;
}

export interface ScaleCounts {
  readonly operations: Record<string, { readonly small: Measured; readonly large: Measured; readonly ratio: Cost }>;
  /** Messages that a storage node sends in a second without clients. */
  readonly idleMessages: { readonly small: number; readonly large: number };
}

const SMALL: Scale = { shards: 4, nodes: 3 };
export const SCALES: Readonly<Record<string, Scale>> = {
  '36 shards on 9 nodes': { shards: 36, nodes: 9 },
  '1,000 shards on 100 nodes': { shards: 1_000, nodes: 100 },
};

/** Every cluster gets the same load for each node: one client with one call in flight for this many nodes. */
const NODES_PER_CLIENT = 3;
/** Length of each count: the period of the heartbeats. */
const PERIOD_US = 250_000;
/** Time in which the planner reacts to a change, and new clients learn the map. */
const CALM_US = 1_000_000;
/** Events in a virtual second, for each storage node, that count as a livelock. */
const EVENTS_PER_NODE_MAX = 50_000;
const PAGE_RECORDS = 10;
const NAME = 'items';
const TEXT = 'x'.repeat(100);

/** Operations on a collection without indexes. Each group of records fills a page, and no cut divides a group. */
const OPERATIONS: Readonly<Record<string, (items: Collection, group: number, host: ClientHost) => Promise<unknown>>> = {
  get: async (items, group, { random }) => {
    if ((await items.get({ group, id: random.below(PAGE_RECORDS) })) === undefined)
      throw new Error(`group ${group} lacks a record`);
  },
  page: async (items, group) => {
    const { records } = await items.find({ group }, { index: 'key' }).page({ limit: PAGE_RECORDS });
    if (records.length !== PAGE_RECORDS) throw new Error(`group ${group} has ${records.length} records`);
  },
  insert: (items, group, { random }) => items.insert({ group, id: PAGE_RECORDS + random.below(2 ** 31), text: TEXT }),
};

/** Compares the work for the same collection in a large cluster and in one with 4 shards on 3 nodes. */
export async function countScale(scale: Scale): Promise<ScaleCounts> {
  const few = await measure(SMALL, scale.shards);
  const many = await measure(scale, scale.shards);
  const operations: ScaleCounts['operations'] = {};
  for (const [name, large] of many.operations) {
    const small = few.operations.get(name) as Measured;
    operations[name] = { small, large, ratio: costOf((kind) => large.cost[kind] / small.cost[kind]) };
  }
  return { operations, idleMessages: { small: few.idleMessages, large: many.idleMessages } };
}

async function measure(
  scale: Scale,
  groupCount: number,
): Promise<{ operations: Map<string, Measured>; idleMessages: number }> {
  const eventsPerSecondMax = EVENTS_PER_NODE_MAX * scale.nodes;
  const world = new CountingWorld({ seed: 1, shape: calmBut({ codec: true }), traceLines: 0, eventsPerSecondMax });
  const cluster = await prepare(world, scale, groupCount);
  const storage = cluster.storage.map(({ name }) => world.work.get(name) as Work);
  world.reset();
  await world.run(world.now + PERIOD_US);
  const idleMessages = rounded((sum(storage.map(({ messages }) => messages)) / scale.nodes / PERIOD_US) * 1e6);

  const opened = new Map<ClientHost, Collection>();
  const loads = Object.entries(OPERATIONS).map(([name, perform]) => {
    const operation: Operation = async (host) => {
      if (!opened.has(host)) opened.set(host, await host.client.collection(NAME));
      return perform(opened.get(host) as Collection, host.random.below(groupCount), host);
    };
    return { name, operation, clients: cluster.clients.length, inflight: 1, periodUs: PERIOD_US };
  });
  // The warm-up opens connections and sessions. Its inserts come first, so that their late messages do not count for the reads.
  for (const load of loads.toReversed()) await run(cluster, { ...load, periodUs: PERIOD_US / 3 });
  const code = new CodeCounts(__filename, 'functions');
  const operations = new Map<string, Measured>();
  for (const load of loads) {
    world.reset();
    code.take();
    const count = await run(cluster, load);
    const calls = sum([...code.take()].map(([file, work]) => (isProduct(file) ? work.calls : 0)));
    const mean = sum(storage.map(eventsOf)) / scale.nodes;
    operations.set(load.name, {
      cost: costOf(
        (kind) => (kind === 'calls' ? calls : sum([...world.work.values()].map((work) => work[kind]))) / count,
      ),
      operationsPerSecond: rounded((count / PERIOD_US) * 1e6),
      busiestNode: rounded(Math.max(...storage.map(eventsOf)) / mean),
      oracle: rounded(eventsOf(world.work.get(cluster.leader() ?? '') as Work) / mean),
    });
  }
  code.stop();
  return { operations, idleMessages };
}

/** Starts a cluster, splits the collection evenly, fills it, and waits for the planner. */
async function prepare(world: CountingWorld, { shards, nodes }: Scale, groupCount: number): Promise<SimulatedCluster> {
  const clients = Math.floor(nodes / NODES_PER_CLIENT);
  const cluster = await startCluster(world, { storage: nodes, shards: 1, coordinators: 1, clients, undisturbed: true });
  // These clients would only slow the preparation down.
  const others = cluster.clients.slice(1);
  for (const client of others) client.kill('process');
  await inClient(cluster, ({ client }) => client.collection(NAME, { key: ['group', 'id'] }));
  const layout = new Layout(NAME);
  const cutAt = (group: number): string => layout.keyAt(layout.recordPlace(['group'], { group })).toString('latin1');
  await splitAt(
    cluster,
    Array.from({ length: shards - 1 }, (_, index) => cutAt(((index + 1) * groupCount) / shards)),
  );
  await inClient(cluster, async ({ client }) => {
    const items = await client.collection(NAME);
    const records = Array.from({ length: groupCount * PAGE_RECORDS }, (_, index) => ({
      group: Math.floor(index / PAGE_RECORDS),
      id: index % PAGE_RECORDS,
      text: TEXT,
    }));
    while (records.length > 0) await Promise.all(records.splice(0, 1_000).map((record) => items.insert(record)));
  });
  await inClient(cluster, untilBalanced);
  for (const client of others) client.start();
  await world.run(world.now + CALM_US);
  return cluster;
}

/** Waits until every replica and every leader is where the planner wants it. */
async function untilBalanced({ client, timers }: ClientHost): Promise<void> {
  for (;;) {
    await new Promise<void>((resolve) => timers.after(CALM_US, resolve));
    const state = client.store.routing.storeState();
    if (
      state?.shards.every(({ report, target }) => report.leader === target?.leader) === true &&
      remainingMoves(state).length === 0
    )
      return;
  }
}

function costOf(count: (kind: keyof Cost) => number): Cost {
  return { calls: rounded(count('calls')), messages: rounded(count('messages')), wakeUps: rounded(count('wakeUps')) };
}

function eventsOf({ wakeUps, messages }: Work): number {
  return wakeUps + messages;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
