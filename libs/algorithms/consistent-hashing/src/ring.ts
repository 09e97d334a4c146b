import { invariant } from '@synod/invariant';
import { murmur3 } from './murmur3';

/** Node of the cluster that can hold replicas of shards. */
export interface RingNode {
  readonly id: string;
  /** Weight of the node. The number of replicas on a node is proportional to its weight. Default: 1. */
  readonly weight?: number | undefined;
  /** Failure domain of the node, for example a data centre. A node without a zone counts as a zone of its own. */
  readonly zone?: string | undefined;
}

/** Error for a ring that has fewer nodes than the requested number of replicas. */
export class NotEnoughNodesError extends Error {
  constructor(
    readonly wanted: number,
    readonly present: number,
  ) {
    super(`${wanted} replicas need as many distinct nodes, but the ring has only ${present}`);
    this.name = 'NotEnoughNodesError';
  }
}

/** Number of positions on the ring for a node of weight 1. More positions distribute the shards more evenly. */
export const VNODES_PER_WEIGHT = 256;

/** Number of positions on the ring. */
export const TOKEN_COUNT = 2 ** 32;

/** Hash seed for computing positions on the consistent-hash ring. The hash that maps keys to slots uses a different seed. */
const TOKEN_SEED = 0x53796e6f;
const UTF8 = new TextEncoder();

/** Virtual node: one position of a node on the ring. */
interface Vnode {
  readonly token: number;
  readonly node: RingNode;
}

/**
 * Consistent-hash ring. Each node has many positions on the ring (virtual nodes). A shard is placed on the nodes that follow the shard's
 * position clockwise.
 * Source: Karger et al., "Consistent Hashing and Random Trees", STOC 1997.
 * Differs from the paper: the ring places shards instead of keys.
 */
export class Ring {
  /** Virtual nodes in clockwise order. */
  readonly vnodes: readonly Vnode[];

  /** @param nodes nodes in any order, with distinct ids and weights above 0 */
  constructor(readonly nodes: readonly RingNode[]) {
    const ids = new Set(nodes.map((node) => node.id));
    invariant(ids.size === nodes.length, 'ring-nodes-are-distinct');
    invariant(
      nodes.every((node) => weightOf(node) > 0),
      'ring-weights-are-positive',
    );
    this.vnodes = nodes.flatMap(vnodesOf).sort(compareVnodes);
  }

  /** Yields every node once, clockwise from the position `token`. */
  *walk(token: number): Generator<RingNode, void> {
    for (const { node } of this.walkVnodes(token)) yield node;
  }

  /** Yields the first virtual node of every node, clockwise from the position `token` (DeCandia et al., "Dynamo", SOSP 2007, §4.3). */
  *walkVnodes(token: number): Generator<Vnode, void> {
    const start = this.firstAtOrAfter(token);
    const seen = new Set<RingNode>();
    for (let step = 0; step < this.vnodes.length && seen.size < this.nodes.length; step++) {
      const vnode = this.vnodes[(start + step) % this.vnodes.length];
      if (vnode === undefined || seen.has(vnode.node)) continue;
      seen.add(vnode.node);
      yield vnode;
    }
  }

  private firstAtOrAfter(token: number): number {
    let low = 0;
    let high = this.vnodes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.vnodes[middle]?.token ?? Infinity) < token) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Returns the position of a shard on the ring. */
export function tokenOfShard(shard: number): number {
  return tokenOf(`shard/${shard}`);
}

export function weightOf(node: RingNode): number {
  return node.weight ?? 1;
}

export function zoneOf(node: RingNode): string {
  return node.zone ?? `node/${node.id}`;
}

function vnodesOf(node: RingNode): Vnode[] {
  const count = Math.max(1, Math.round(VNODES_PER_WEIGHT * weightOf(node)));
  return Array.from({ length: count }, (_, index) => ({ token: tokenOf(`node/${node.id}/${index}`), node }));
}

/**
 * Orders virtual nodes by their position on the ring. Virtual nodes at the same position are ordered by node id, so that the order of the
 * input does not matter.
 */
function compareVnodes(a: Vnode, b: Vnode): number {
  return a.token - b.token || (a.node.id < b.node.id ? -1 : 1);
}

function tokenOf(name: string): number {
  return murmur3(UTF8.encode(name), TOKEN_SEED);
}
