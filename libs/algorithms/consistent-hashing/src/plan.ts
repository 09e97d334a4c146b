import { Draft, type PlanNode } from './draft';
import { NotEnoughNodesError } from './ring';

export interface PlanRequest {
  readonly shardCount: number;
  /** Number of replicas of each shard. Each replica is on a different node. */
  readonly replicas: number;
  readonly nodes: readonly PlanNode[];
  /** Current replica nodes of each shard. Some of these nodes may have left the cluster. */
  readonly present?: readonly (readonly string[])[];
  /** Allowed relative deviation from a node's fair share of replicas. Default: 0.05. */
  readonly slack?: number;
}

/** Planned replica move between nodes. If `from` is undefined, the move adds a replica. */
export interface Move {
  readonly shard: number;
  readonly from: string | undefined;
  readonly to: string;
}

export interface PlacementPlan {
  /** Planned nodes of each shard. */
  readonly replicas: readonly (readonly string[])[];
  /** Moves that turn the current placement into the planned one. Each move changes the members of one shard. */
  readonly moves: readonly Move[];
}

/**
 * Plans which nodes hold which shards. The ring proposes nodes for each shard, and load bounds limit the number of replicas on each node.
 * The result depends only on the arguments, so two planners with the same view of the cluster make the same plan.
 *
 * - `replicas-are-distinct-nodes`: no node holds two replicas of a shard.
 * - `zones-are-distinct`: no zone holds two replicas of a shard, if there are at least as many zones as replicas. With fewer
 *   zones, the fullest zone holds as few replicas as possible.
 * - `moves-only-what-must`: a replica moves only if its node has left the cluster, or if the zones or load bounds require the move.
 *
 * When a node joins a cluster of N equal nodes, only the new node receives replicas. It receives about 1/(N+1) of all replicas.
 * @throws {NotEnoughNodesError} if there are fewer nodes than replicas of a shard
 */
export function planPlacement(request: PlanRequest): PlacementPlan {
  const { shardCount, replicas, nodes, present = [] } = request;
  const slack = present.length === 0 ? 0 : (request.slack ?? 0.05);
  if (nodes.length < replicas) throw new NotEnoughNodesError(replicas, nodes.length);
  const sorted = nodes.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const before = Array.from({ length: shardCount }, (_, shard) => present[shard] ?? []);
  const draft = new Draft(sorted, before, replicas, slack);
  for (let shard = 0; shard < shardCount; shard++) draft.trim(shard);
  for (let shard = 0; shard < shardCount; shard++) draft.fill(shard);
  draft.spreadPlanned();
  draft.enforceBounds();
  const placed = draft.result();
  return { replicas: placed, moves: placed.flatMap((holders, shard) => movesOf(shard, before[shard] ?? [], holders)) };
}

/** Returns a shard's replica moves, one for each newly assigned node. */
function movesOf(shard: number, before: readonly string[], after: readonly string[]): Move[] {
  const gone = before.filter((node) => !after.includes(node));
  const come = after.filter((node) => !before.includes(node));
  return come.map((to, index) => ({ shard, from: gone[index], to }));
}
