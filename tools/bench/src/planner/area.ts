import { loadBounds } from '@synod/consistent-hashing';
import {
  type NodeRegistration,
  placementCodec,
  placementKey,
  planTargets,
  remainingMoves,
  reportCodec,
  reportKey,
  storeNodeCodec,
  storeNodeKey,
  targetCodec,
  targetKey,
} from '@synod/metadata';
import { aStorageNode, ModelStore } from '@synod/metadata/testing';
import { table, whole } from '../measure';

const REPLICAS = 3;
const SLACK = 0.05;
const SHAPES = [
  { nodeCount: 1_000, shardCount: 100_000, zoneCount: 3 },
  { nodeCount: 100, shardCount: 4_096, zoneCount: 10 },
  { nodeCount: 10, shardCount: 64, zoneCount: 10 },
];

type Shape = (typeof SHAPES)[number];

/** Benchmarks the planner without a cluster. Measures the time for one plan, the number of moved replicas, and the size of the metadata. */
export function plannerArea(say: (text: string) => void, only: RegExp): Promise<string> {
  const sections = SHAPES.flatMap((shape) => {
    const title = `${shape.nodeCount} nodes, ${shape.shardCount} shards, ${shape.zoneCount} zones`;
    if (!only.test(title)) return [];
    say(title);
    return `${title}\n${measure(shape)}`;
  });
  return Promise.resolve(sections.join('\n\n'));
}

function measure({ nodeCount, shardCount, zoneCount }: Shape): string {
  const node = (index: number): NodeRegistration =>
    aStorageNode(`storage-${index}`, {
      zone: `zone-${index % zoneCount}`,
      incarnation: String(index).padStart(32, '0'),
    });
  const nodes = (first: number, count: number) => Array.from({ length: count }, (_, index) => node(first + index));
  const [store, createdMs] = timed(() => new ModelStore(shardCount, nodes(0, nodeCount)));
  store.plan();
  const drain = ({ nodeId }: NodeRegistration): void => store.mark(nodeId, { state: 'draining' });
  const events: Record<string, () => void> = {
    'nothing changes': () => undefined,
    'one node joins': () => store.start(node(nodeCount)),
    'a tenth more nodes join': () => nodes(nodeCount, nodeCount / 10).forEach((each) => store.start(each)),
    'one node drains': () => drain(node(0)),
    'a tenth of the nodes drain': () => nodes(0, nodeCount / 10).forEach(drain),
    'one disk is lost': () => store.start({ ...node(0), incarnation: 'new' }),
    'one weight doubles': () => store.start({ ...node(0), weight: 2 }),
  };
  const before = { nodes: store.nodes, running: store.running };
  const rows = Object.entries(events).map(([name, happen]) => {
    happen();
    const [, planMs] = timed(() => planTargets(store));
    const row = [name, whole(planMs), ...judge(store).map(whole)];
    Object.assign(store, before);
    return row;
  });
  const figures = table([['', 'CPU ms', 'moved', 'optimum', 'nodes out of bounds'], ...rows]);
  return `${figures}\nfirst placement: ${whole(createdMs)} ms; metadata: ${whole(metadataBytes(store))} bytes`;
}

/**
 * Rates a placement plan. Returns the number of replica moves, a lower bound for that number, and the number of nodes that stay unbalanced.
 */
function judge(store: ModelStore): number[] {
  const active = new Map(store.nodes.filter(({ state }) => state === 'active').map((node) => [node.nodeId, node]));
  const ring = [...active.values()].map(({ nodeId, weight, zone }) => ({ id: nodeId, weight, zone }));
  const bounds = [...loadBounds(ring, store.shards.length, REPLICAS, SLACK)];
  const members = store.shards.flatMap(({ report }) => report.members);
  const usable = members.filter(({ nodeId, incarnation }) => active.get(nodeId)?.incarnation === incarnation);
  const kept = counter(usable.map(({ nodeId }) => nodeId));
  const mustArrive = sum(bounds.map(([id, { floor }]) => Math.max(0, floor - kept(id))));
  const mustLeave = members.length - usable.length + sum(bounds.map(([id, { cap }]) => Math.max(0, kept(id) - cap)));
  const moves = remainingMoves(store);
  const had = counter([...members.map(({ nodeId }) => nodeId), ...moves.map(({ to }) => to)]);
  const gave = counter(moves.map(({ from }) => from));
  const unbalanced = bounds.filter(([id, { floor, cap }]) => had(id) - gave(id) < floor || had(id) - gave(id) > cap);
  return [moves.length, Math.max(mustArrive, mustLeave), unbalanced.length];
}

/** Returns the size of the keys and values that describe nodes and shards. */
function metadataBytes({ nodes, shards }: ModelStore): number {
  const ofNodes = nodes.flatMap((node) => [storeNodeKey(node.nodeId), storeNodeCodec.encode(node)]);
  const ofShards = shards.flatMap(({ report, target }, shard) => {
    const members = report.members.map(({ replicaId, nodeId, incarnation }) => ({ replicaId, nodeId, incarnation }));
    const values = [
      placementCodec.encode({ shard, version: 1, members }),
      reportCodec.encode(report),
      targetCodec.encode(target ?? { shard }),
    ];
    return [placementKey(shard), reportKey(shard), targetKey(shard), ...values];
  });
  return sum([...ofNodes, ...ofShards].map(({ length }) => length));
}

/** Returns a function that tells how often a node id occurs in the list. */
function counter(ids: readonly (string | undefined)[]): (id: string) => number {
  const counts = new Map<string | undefined, number>();
  for (const id of ids) counts.set(id, (counts.get(id) ?? 0) + 1);
  return (id) => counts.get(id) ?? 0;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** Measures the CPU time of `work`, including garbage collection. Unlike elapsed time, CPU time depends little on other running programs. */
function timed<T>(work: () => T): [result: T, ms: number] {
  const before = process.cpuUsage();
  return [work(), process.cpuUsage(before).user / 1_000];
}
