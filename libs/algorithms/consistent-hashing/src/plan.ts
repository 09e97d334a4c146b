import { invariant } from '@synod/invariant';
import { spreadLeaders } from './leaders';
import { loadBounds, type LoadBounds } from './load';
import { NotEnoughNodesError, Ring, tokenOfShard, zoneOf, type RingNode } from './ring';

export interface PlanRequest {
  readonly shardCount: number;
  /** Number of replicas of each shard. Each replica is on a different node. */
  readonly replicas: number;
  readonly nodes: readonly RingNode[];
  /** Current replica nodes of each shard, leader first. Some of these nodes may have left the cluster. */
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
  /** Planned nodes of each shard, the leader first. */
  readonly replicas: readonly (readonly string[])[];
  /** Moves that turn the current placement into the planned one. Each move changes the members of one shard. */
  readonly moves: readonly Move[];
}

/**
 * Plans which nodes hold which shards. The ring proposes nodes for each shard, and load bounds limit the number of replicas on each node.
 * The result depends only on the arguments, so two planners with the same view of the cluster make the same plan.
 *
 * - `replicas-are-distinct-nodes`: no node holds two replicas of a shard.
 * - `zones-are-distinct`: no zone holds two replicas of a shard, if there are at least as many zones as replicas.
 * - `moves-only-what-must`: a replica moves only if its node has left the cluster, or if the zones or load bounds require the move.
 *
 * When a node joins a cluster of N equal nodes, only the new node receives replicas. It receives about 1/(N+1) of all replicas.
 * @throws {NotEnoughNodesError} if there are fewer nodes than replicas of a shard
 */
export function planPlacement(request: PlanRequest): PlacementPlan {
  const { shardCount, replicas, nodes, present = [] } = request;
  const slack = present.length === 0 ? 0 : (request.slack ?? 0.05);
  if (nodes.length < replicas) throw new NotEnoughNodesError(replicas, nodes.length);
  const draft = new Draft(nodes, shardCount, replicas, slack);
  for (let shard = 0; shard < shardCount; shard++) draft.keep(shard, present[shard] ?? []);
  for (let shard = 0; shard < shardCount; shard++) draft.fill(shard);
  while (draft.rebalanceOnce());
  const placed = draft.result();
  const leaders = spreadLeaders(
    placed,
    present.map((before) => before[0]),
  );
  return {
    replicas: placed.map((holders, shard) => leaderFirst(holders, leaders[shard])),
    moves: placed.flatMap((holders, shard) => movesOf(shard, present[shard] ?? [], holders)),
  };
}

/** Working copy of the shard placement. The planner changes it step by step. */
class Draft {
  private readonly nodes: ReadonlyMap<string, RingNode>;
  private readonly bounds: ReadonlyMap<string, LoadBounds>;
  /** Candidate nodes for each shard, in hash-ring order. The planner prefers earlier nodes. */
  private readonly proposed: readonly (readonly string[])[];
  private readonly holders: string[][];
  private readonly load = new Map<string, number>();
  private readonly zonesSuffice: boolean;

  constructor(
    nodes: readonly RingNode[],
    shardCount: number,
    private readonly replicas: number,
    slack: number,
  ) {
    const ring = new Ring(nodes);
    this.nodes = new Map(nodes.map((node) => [node.id, node]));
    this.bounds = loadBounds(nodes, shardCount, replicas, slack);
    this.proposed = Array.from({ length: shardCount }, (_, shard) =>
      ring.walk(tokenOfShard(shard)).map((node) => node.id),
    );
    this.holders = Array.from({ length: shardCount }, () => []);
    this.zonesSuffice = new Set(nodes.map(zoneOf)).size >= replicas;
  }

  /**
   * Keeps a shard's existing replicas, except those on nodes that have left the cluster. Keeps at most one replica per zone if there are
   * enough zones.
   */
  keep(shard: number, present: readonly string[]): void {
    for (const node of present) {
      const full = this.held(shard).length >= this.replicas;
      if (!full && this.nodes.has(node) && this.mayHold(node, shard)) this.add(node, shard);
    }
  }

  /**
   * Adds the missing replicas of a shard. Each goes to the first node in ring order that has room. If all nodes are full, the replica goes
   * to the node with the lowest relative load.
   */
  fill(shard: number): void {
    while (this.held(shard).length < this.replicas) {
      const open = (this.proposed[shard] ?? []).filter((node) => this.mayHold(node, shard));
      const next = open.find((node) => this.loadOf(node) < this.boundsOf(node).cap) ?? this.emptiest(open);
      // There are at least as many zones as replicas, and each existing replica uses one zone. So at least one zone without a replica is
      // left.
      invariant(next !== undefined, 'replicas-are-distinct-nodes', () => `shard ${shard}`);
      this.add(next, shard);
    }
  }

  /**
   * Moves one replica away from a node above its maximum load, or to a node below its minimum load.
   * @returns false if no move is needed or possible
   */
  rebalanceOnce(): boolean {
    const byFill = [...this.nodes.keys()].sort((a, b) => this.fillOf(b) - this.fillOf(a) || (a < b ? -1 : 1));
    for (const from of byFill) {
      for (const to of [...byFill].reverse()) {
        if (!this.outOfBounds(from, to) || !this.evensOut(from, to)) continue;
        const shard = this.shardToMove(from, to);
        if (shard === undefined) continue;
        this.remove(from, shard);
        this.add(to, shard);
        return true;
      }
    }
    return false;
  }

  /** Returns the nodes of each shard, in ring order. */
  result(): string[][] {
    return this.holders.map((held, shard) => (this.proposed[shard] ?? []).filter((node) => held.includes(node)));
  }

  private outOfBounds(from: string, to: string): boolean {
    return this.loadOf(from) > this.boundsOf(from).cap || this.loadOf(to) < this.boundsOf(to).floor;
  }

  /** Reports whether moving a replica improves the balance. The move must lower the sum of `load² / fairShare` over all nodes. */
  private evensOut(from: string, to: string): boolean {
    const relief = (2 * this.loadOf(from) - 1) / this.boundsOf(from).share;
    const burden = (2 * this.loadOf(to) + 1) / this.boundsOf(to).share;
    return burden < relief && this.loadOf(to) < this.boundsOf(to).cap;
  }

  /** Returns the best shard to move from one node to another; undefined if no shard can move. */
  private shardToMove(from: string, to: string): number | undefined {
    let best: { shard: number; rank: number } | undefined;
    for (const [shard, held] of this.holders.entries()) {
      if (!held.includes(from) || !this.mayReplace(from, to, shard)) continue;
      const rank = (this.proposed[shard] ?? []).indexOf(to);
      if (best === undefined || rank < best.rank) best = { shard, rank };
    }
    return best?.shard;
  }

  private mayHold(node: string, shard: number): boolean {
    const held = this.held(shard);
    return !held.includes(node) && (!this.zonesSuffice || held.every((other) => this.zone(other) !== this.zone(node)));
  }

  private mayReplace(from: string, to: string, shard: number): boolean {
    const others = this.held(shard).filter((node) => node !== from);
    return !others.includes(to) && (!this.zonesSuffice || others.every((other) => this.zone(other) !== this.zone(to)));
  }

  private emptiest(nodes: readonly string[]): string | undefined {
    return nodes.reduce<string | undefined>(
      (best, node) => (best === undefined || this.fillOf(node) < this.fillOf(best) ? node : best),
      undefined,
    );
  }

  private add(node: string, shard: number): void {
    this.held(shard).push(node);
    this.load.set(node, this.loadOf(node) + 1);
  }

  private remove(node: string, shard: number): void {
    const held = this.held(shard);
    held.splice(held.indexOf(node), 1);
    this.load.set(node, this.loadOf(node) - 1);
  }

  private held(shard: number): string[] {
    return this.holders[shard] ?? [];
  }

  private loadOf(node: string): number {
    return this.load.get(node) ?? 0;
  }

  /** Returns the load of a node relative to its fair share. */
  private fillOf(node: string): number {
    return this.loadOf(node) / this.boundsOf(node).share;
  }

  private boundsOf(node: string): LoadBounds {
    const bounds = this.bounds.get(node);
    invariant(bounds !== undefined, 'placement-names-known-nodes', () => node);
    return bounds;
  }

  private zone(node: string): string {
    const known = this.nodes.get(node);
    invariant(known !== undefined, 'placement-names-known-nodes', () => node);
    return zoneOf(known);
  }
}

function leaderFirst(holders: readonly string[], leader: string | undefined): string[] {
  return [...holders.filter((node) => node === leader), ...holders.filter((node) => node !== leader)];
}

/** Returns a shard's replica moves, one for each newly assigned node. */
function movesOf(shard: number, before: readonly string[], after: readonly string[]): Move[] {
  const gone = before.filter((node) => !after.includes(node));
  const come = after.filter((node) => !before.includes(node));
  return come.map((to, index) => ({ shard, from: gone[index], to }));
}
