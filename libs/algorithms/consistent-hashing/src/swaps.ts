import { loadBounds, replicasPerZone, zonesOf } from './load';
import type { Move } from './plan';
import { Ring, type RingNode, tokenOfShard, zoneOf } from './ring';

/** Factor by which a node must be fuller than its partner, and a replica larger than its counterpart. Sizes are only estimates. */
const RATIO_MIN = 1.25;
/** Smallest difference in size that is worth two copies. */
const GAIN_BYTES_MIN = 128 << 20;
/** Limit for the shifted bytes, as a multiple of those that would level two nodes. At 2, the nodes would only trade places. */
const OVERSHOOT_MAX = 1.5;

export interface SwapRequest {
  readonly replicas: number;
  readonly nodes: readonly RingNode[];
  /** Nodes of each shard, in a placement that needs no other move. */
  readonly present: readonly (readonly string[])[];
  /** Size of one replica of each shard. */
  readonly bytes: readonly number[];
}

interface Holder {
  readonly id: string;
  readonly zone: string;
  /** Fair number of replicas. */
  readonly share: number;
  /** Shards of the node, smallest first. */
  readonly shards: number[];
  /** Bytes for each unit of `share`. */
  fullness: number;
}

/**
 * Returns pairs of moves that even out the bytes. A full node gives a large replica to the next node on the ring that has room, and takes
 * a small one in return. Each node and each shard takes part in at most one swap.
 *
 * Invariant `swaps-converge`: a swap keeps the number of replicas on every node, so `planPlacement` has nothing to undo. It also lowers the
 * sum of `bytes² / share`, so no placement comes back while the sizes stay the same.
 */
export function planSwaps(request: SwapRequest): Move[] {
  return request.bytes.some((size) => size >= GAIN_BYTES_MIN) ? new Swaps(request).plan() : [];
}

class Swaps {
  private readonly holders = new Map<string, Holder>();
  private readonly moves = new Map<number, Move>();
  private readonly perZone: number;
  private ring: Ring | undefined;

  constructor(private readonly request: SwapRequest) {
    const { nodes, present, replicas } = request;
    const bounds = loadBounds(nodes, present.length, replicas, 0);
    this.perZone = replicasPerZone(zonesOf(nodes), replicas);
    for (const node of nodes) {
      const { id } = node;
      this.holders.set(id, { id, zone: zoneOf(node), share: bounds.get(id)?.share ?? 1, shards: [], fullness: 0 });
    }
    for (const shard of [...present.keys()].sort((a, b) => this.sizeOf(a) - this.sizeOf(b))) {
      for (const holder of this.holdersOf(shard)) {
        holder.shards.push(shard);
        holder.fullness += this.sizeOf(shard) / holder.share;
      }
    }
  }

  plan(): Move[] {
    const free = new Set([...this.holders.values()].sort((a, b) => b.fullness - a.fullness || (a.id < b.id ? -1 : 1)));
    for (const from of free) {
      const partner = this.relieve(
        from,
        [...free].filter((to) => from.fullness > RATIO_MIN * to.fullness),
      );
      free.delete(from);
      if (partner !== undefined) free.delete(partner);
    }
    return [...this.moves.values()];
  }

  /** Swaps the largest replica of a node for which there is a partner. Returns that partner. */
  private relieve(from: Holder, emptier: readonly Holder[]): Holder | undefined {
    const offers = emptier.flatMap((to) => {
      const small = to.shards.find((shard) => this.canMove(shard, to, from));
      const levellingBytes = (from.fullness - to.fullness) / (1 / from.share + 1 / to.share);
      return small === undefined ? [] : { to, small, gainMax: OVERSHOOT_MAX * levellingBytes };
    });
    for (const large of from.shards.toReversed()) {
      const useful = offers.filter(({ to, small, gainMax }) => {
        const gain = this.sizeOf(large) - this.sizeOf(small);
        const gainMin = Math.max(GAIN_BYTES_MIN, (RATIO_MIN - 1) * this.sizeOf(small));
        return gain >= gainMin && gain <= gainMax && this.canMove(large, from, to);
      });
      if (useful.length === 0) continue;
      this.ring ??= new Ring(this.request.nodes);
      for (const { id } of this.ring.walk(tokenOfShard(large))) {
        const offer = useful.find(({ to }) => to.id === id);
        if (offer === undefined) continue;
        this.moves.set(large, { shard: large, from: from.id, to: id });
        this.moves.set(offer.small, { shard: offer.small, from: id, to: from.id });
        return offer.to;
      }
    }
    return undefined;
  }

  private canMove(shard: number, from: Holder, to: Holder): boolean {
    const { present } = this.request;
    if (this.moves.has(shard) || present[shard]?.includes(to.id) === true) return false;
    return from.zone === to.zone || this.holdersOf(shard).filter(({ zone }) => zone === to.zone).length < this.perZone;
  }

  private holdersOf(shard: number): Holder[] {
    return (this.request.present[shard] ?? []).map((id) => this.holders.get(id) as Holder);
  }

  private sizeOf(shard: number): number {
    return this.request.bytes[shard] ?? 0;
  }
}
