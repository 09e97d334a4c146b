import { invariant } from '@synod/invariant';
import { balance, burden, relief, type Transfer } from './balance';
import { loadBounds, type LoadBounds, replicasPerZone, zonesOf } from './load';
import { Ring, type RingNode, tokenOfShard } from './ring';

/** Node that is part of a plan. */
export interface PlanNode extends RingNode {
  /** Whether the node should get no new replicas for now. The planner places a replica on such a node only as a last resort. */
  readonly closed?: boolean;
}

/** Maximum number of candidate nodes on the hash ring to consider when placing a new replica. */
const PROPOSALS_MAX = 16;

interface Holder extends LoadBounds {
  readonly id: string;
  readonly closed: boolean;
  /** Nodes of the same zone, this node included. */
  readonly zone: readonly Holder[];
  readonly shards: Set<number>;
  /** Shards newly assigned to this node. Their data is not copied yet, so reassigning them costs nothing. */
  readonly planned: Set<number>;
  load: number;
}

/** Working copy of the shard placement. The public methods are the phases of `planPlacement`. */
export class Draft {
  private readonly byId = new Map<string, Holder>();
  private readonly zones: Holder[][] = [];
  private readonly holders: Holder[][];
  private readonly perZone: number;
  private ring: Ring | undefined;

  /** @param present current nodes of each shard; one entry for every shard */
  constructor(
    private readonly nodes: readonly PlanNode[],
    private readonly present: readonly (readonly string[])[],
    private readonly replicas: number,
    slack: number,
  ) {
    const bounds = loadBounds(nodes, present.length, replicas, slack);
    for (const members of zonesOf(nodes)) {
      const zone: Holder[] = [];
      for (const { id, closed = false } of members) {
        const { share, cap, floor } = bounds.get(id) as LoadBounds;
        zone.push({ id, closed, zone, share, cap, floor, load: 0, shards: new Set(), planned: new Set() });
      }
      for (const node of zone) this.byId.set(node.id, node);
      this.zones.push(zone);
    }
    this.perZone = replicasPerZone(this.zones, replicas);
    this.holders = present.map(() => []);
    for (const [shard, ids] of present.entries()) {
      for (const id of ids) {
        const node = this.byId.get(id);
        if (node !== undefined && !node.shards.has(shard)) this.add(node, shard);
      }
    }
  }

  /** Removes a shard's surplus replicas: first from zones with too many of its replicas, then from the most loaded nodes. */
  trim(shard: number): void {
    const held = this.held(shard);
    for (;;) {
      const crowded = held.filter((node) => !this.zoneHasRoom(node.zone, shard, node));
      if (crowded.length === 0 && held.length <= this.replicas) return;
      const fullest = (crowded.length > 0 ? crowded : held).reduce((a, b) => (relief(b) > relief(a) ? b : a));
      this.remove(fullest, shard);
    }
  }

  /** Adds the missing replicas of a shard. */
  fill(shard: number): void {
    while (this.held(shard).length < this.replicas) this.add(this.propose(shard), shard);
  }

  /** Balances the nodes by reassigning replicas that are planned but not yet created. Existing replicas stay in place. */
  spreadPlanned(): void {
    balance([...this.byId.values()], {
      search: () => {
        const unlisted = new Set(this.zones);
        return (from) => this.plannedTransfers(from, unlisted);
      },
      apply: (transfer) => this.apply(transfer),
    });
  }

  /** Moves existing replicas until every node is within its load bounds, or until no move helps. */
  enforceBounds(): void {
    const givers = [...this.byId.values()];
    const takers = givers.filter(({ closed }) => !closed);
    for (;;) {
      givers.sort((a, b) => Number(b.load > b.cap) - Number(a.load > a.cap) || relief(b) - relief(a));
      takers.sort((a, b) => Number(b.load < b.floor) - Number(a.load < a.floor) || burden(a) - burden(b));
      const transfer = this.neededTransfer(givers, takers);
      if (transfer === undefined) return;
      this.apply(transfer);
    }
  }

  /** Returns the nodes of each shard. */
  result(): string[][] {
    return this.holders.map((held) => held.map(({ id }) => id));
  }

  /**
   * Chooses a node for a new replica of a shard. Walks the hash ring, and returns the first suitable node that has less than its fair share
   * of replicas. If there is no such node, falls back to the first suitable node.
   */
  private propose(shard: number): Holder {
    this.ring ??= new Ring(this.nodes);
    const open: Holder[] = [];
    let closed: Holder | undefined;
    for (const { id } of this.ring.walk(tokenOfShard(shard))) {
      const node = this.byId.get(id) as Holder;
      if (!this.fits(node, shard)) continue;
      if (node.closed) closed ??= node;
      else if (node.load < node.share) return node;
      else if (open.push(node) === PROPOSALS_MAX) break;
    }
    const fallback = open[0] ?? closed;
    // `perZone` is high enough for the zones to hold all replicas.
    invariant(fallback !== undefined, 'replicas-are-distinct-nodes', () => `shard ${shard}`);
    return fallback;
  }

  /**
   * Yields each way to hand one of a node's planned replicas to another node.
   * @param unlisted set of the zones that may still offer a target; this method removes each zone that it has exhausted
   */
  private *plannedTransfers(from: Holder, unlisted: Set<readonly Holder[]>): Generator<Transfer<Holder>> {
    for (const shard of from.planned) {
      const held = this.held(shard);
      for (const zone of unlisted) {
        if (!this.zoneHasRoom(zone, shard, from)) continue;
        for (const to of zone) if (!to.closed && !held.includes(to)) yield { shard, from, to };
        if (held.every((node) => node === from || node.zone !== zone)) unlisted.delete(zone);
      }
    }
  }

  /**
   * Finds a replica transfer that relieves a node above its maximum load, or that fills a node below its minimum load.
   * `givers` (source nodes) and `takers` (target nodes) must each list the most urgent node first.
   */
  private neededTransfer(givers: readonly Holder[], takers: readonly Holder[]): Transfer<Holder> | undefined {
    for (const from of givers) {
      for (const to of takers) {
        if (from.load <= from.cap && to.load >= to.floor) break;
        if (from.load <= from.floor || to.load >= to.cap) continue;
        const shard = this.shardToMove(from, to);
        if (shard !== undefined) return { shard, from, to };
      }
    }
    return undefined;
  }

  /**
   * Returns a shard that can move between two nodes. Prefers a shard with no planned move, because moves of the same shard cannot run in
   * parallel.
   */
  private shardToMove(from: Holder, to: Holder): number | undefined {
    const everyZoneIsFull = this.zones.length * this.perZone === this.replicas;
    if (everyZoneIsFull && from.zone !== to.zone) return undefined;
    let fallback: number | undefined;
    for (const shard of from.shards) {
      if (!this.fits(to, shard, from)) continue;
      if (this.held(shard).every(({ planned }) => !planned.has(shard))) return shard;
      fallback ??= shard;
    }
    return fallback;
  }

  private fits(node: Holder, shard: number, leaving?: Holder): boolean {
    return !this.held(shard).includes(node) && this.zoneHasRoom(node.zone, shard, leaving);
  }

  private zoneHasRoom(zone: readonly Holder[], shard: number, leaving?: Holder): boolean {
    let count = 0;
    for (const node of this.held(shard)) if (node.zone === zone && node !== leaving) count++;
    return count < this.perZone;
  }

  private apply({ shard, from, to }: Transfer<Holder>): void {
    this.remove(from, shard);
    this.add(to, shard);
  }

  private add(node: Holder, shard: number): void {
    this.held(shard).push(node);
    node.shards.add(shard);
    if (!this.present[shard]?.includes(node.id)) node.planned.add(shard);
    node.load++;
  }

  private remove(node: Holder, shard: number): void {
    const held = this.held(shard);
    held.splice(held.indexOf(node), 1);
    node.shards.delete(shard);
    node.planned.delete(shard);
    node.load--;
  }

  private held(shard: number): Holder[] {
    return this.holders[shard] ?? [];
  }
}
