import { planPlacement, spreadLeaders } from '@synod/consistent-hashing';
import { ORDERED_SPAN } from '@synod/messages';
import { readStoreState, spanCodec, spanKey, votersOf } from '@synod/metadata';
import type { SimulatedCluster } from '../simulated-cluster';
import type { ClientHost } from '../workload/workload';

/** Number of descriptors in one transaction. */
const ORDERS_MAX = 100;

/** Shard that still has to be cut at some places. */
interface Part {
  readonly shard: number;
  readonly cuts: readonly string[];
  readonly end: string;
}

/** Runs work in a client's process, and the simulation until the work has ended. */
export async function inClient(
  { world, clients }: SimulatedCluster,
  work: (host: ClientHost) => Promise<unknown>,
): Promise<void> {
  const host = clients[0]?.host as ClientHost;
  let isDone = false;
  host.timers.after(0, () => void work(host).then(() => (isDone = true)));
  if (!(await world.run(() => isDone))) throw new Error('the preparation did not end');
}

/** Splits the ordered root at sorted places, by halving all its parts again and again. */
export async function splitAt(cluster: SimulatedCluster, cuts: readonly string[]): Promise<void> {
  let parts: Part[] = [{ shard: cluster.shape.shards, cuts, end: ORDERED_SPAN.end }];
  while (parts.length > 0)
    await inClient(cluster, async (host) => {
      const halves: Part[] = [];
      while (parts.length > 0) halves.push(...(await orderHalves(cluster, host, parts.splice(0, ORDERS_MAX))));
      const { routing } = host.client.store;
      await routing.store.waitFor(() => halves.every(({ shard }) => routing.map.spanOf(shard)) || undefined);
      parts = halves.filter((half) => half.cuts.length > 0);
    });
}

/** Orders many splits with one plan. `orderSplit` would read and plan the whole cluster for each. */
async function orderHalves(cluster: SimulatedCluster, host: ClientHost, parts: readonly Part[]): Promise<Part[]> {
  const { shards, nodes } = await readStoreState(host.coordination);
  const { replicas } = planPlacement({
    shardCount: shards.length + parts.length,
    replicas: 3,
    nodes: nodes.map(({ nodeId }) => ({ id: nodeId })),
    present: shards.map(({ report }) => votersOf(report).map(({ nodeId }) => nodeId)),
  });
  const leaders = spreadLeaders(
    replicas,
    shards.map(({ report }) => report.leader),
  );
  const halves: Part[] = [];
  const success = parts.map(({ shard: parent, cuts, end }, index) => {
    const [shard, middle] = [shards.length + index, cuts.length >> 1];
    const start = cuts[middle] as string;
    halves.push(
      { shard: parent, cuts: cuts.slice(0, middle), end: start },
      { shard, cuts: cuts.slice(middle + 1), end },
    );
    const members = [...new Set([leaders[shard] as string, ...(replicas[shard] ?? [])])].map((nodeId, at) => ({
      replicaId: at + 1,
      nodeId,
      incarnation: cluster.incarnationOf(nodeId),
    }));
    const value = spanCodec.encode({ shard, version: 1, members, start, end, parent, pending: true });
    return { kind: 'put', key: spanKey(shard), value } as const;
  });
  // Only a service may write descriptors.
  await cluster.storage[0]?.host?.options.coordination.transaction({ compare: [], success, failure: [] });
  return halves;
}
