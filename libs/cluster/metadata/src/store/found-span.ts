import { planPlacement } from '@synod/consistent-hashing';
import { ORDERED_SPAN } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { PlacedReplica } from '../metadata';
import type { Coordination } from '../port';
import { Roster, votersOf } from './roster';
import { spanCodec, spanKey, type SpanPlacement } from './spans';
import { readStoreState, type StoreState, wantedReplicas } from './store-state';

/**
 * Writes the descriptor of the first ordered shard, unless there is one. Its members start their replicas when they see the descriptor.
 * Invariant `span-is-founded-once`: of several concurrent callers, one chooses the members.
 * @throws {SynodError} `unavailable` if too few storage nodes run; the errors of the coordination store
 */
export async function foundSpan(coordination: Coordination, hashedCount: number): Promise<void> {
  const state = await readStoreState(coordination);
  if (state.shards.length > hashedCount) return;
  await foundShard(coordination, state, ORDERED_SPAN);
}

/** Writes the descriptor of one more shard. Returns undefined if another caller has founded a shard since `state` was read. */
export async function foundShard(
  coordination: Coordination,
  state: StoreState,
  span: Omit<SpanPlacement, 'shard' | 'version' | 'members'>,
): Promise<SpanPlacement | undefined> {
  const descriptor = { shard: state.shards.length, version: 1, members: membersOfNextShard(state), ...span };
  const key = spanKey(descriptor.shard);
  const { succeeded } = await coordination.transaction({
    compare: [{ key, target: 'create-revision', equals: 0n }],
    success: [{ kind: 'put', key, value: spanCodec.encode(descriptor) }],
    failure: [],
  });
  return succeeded ? descriptor : undefined;
}

/** Places one more shard on the ring. A node that is down becomes a member only if the others are too few. */
function membersOfNextShard(state: StoreState): PlacedReplica[] {
  const roster = new Roster(state);
  const replicas = wantedReplicas(state);
  const active = state.nodes.filter((node) => roster.isActive(node));
  const fitness = (node: (typeof active)[number]): number =>
    Number(roster.isUp(node)) + Number(roster.canReceive(node));
  const fit = active.filter((node) => roster.canReceive(node));
  const candidates = active.toSorted((a, b) => fitness(b) - fitness(a)).slice(0, Math.max(replicas, fit.length));
  if (!roster.hasMajority(candidates))
    throw new SynodError('unavailable', 'too few storage nodes run to found a shard; see "synod status"');
  const plan = planPlacement({
    shardCount: state.shards.length + 1,
    replicas,
    nodes: candidates.map(({ nodeId, weight, zone }) => ({ id: nodeId, weight, zone })),
    present: state.shards.map(({ report }) => votersOf(report).map(({ nodeId }) => nodeId)),
  });
  const ledBy = (nodeId: string): number => state.shards.filter(({ report }) => report.leader === nodeId).length;
  const inLeaderZone = (zone: string | undefined): number =>
    Number(zone !== undefined && zone === state.settings.leaderZone);
  // The first member is the preferred leader.
  return candidates
    .filter(({ nodeId }) => plan.replicas.at(-1)?.includes(nodeId))
    .sort(
      (a, b) =>
        fitness(b) - fitness(a) || inLeaderZone(b.zone) - inLeaderZone(a.zone) || ledBy(a.nodeId) - ledBy(b.nodeId),
    )
    .map(({ nodeId, incarnation }, index) => ({ replicaId: index + 1, nodeId, incarnation }));
}
