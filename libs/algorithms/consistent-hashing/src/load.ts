import { weightOf, type RingNode } from './ring';

/** Minimum, maximum and ideal replica count per node. */
export interface LoadBounds {
  /** Ideal number of replicas for the node, in proportion to its weight. Not rounded. */
  readonly share: number;
  /**
   * Maximum number of replicas on the node (invariant `no-node-above-cap`). Source: Mirrokni, Thorup & Zadimoghaddam, "Consistent Hashing
   * with Bounded Loads", SODA 2018.
   */
  readonly cap: number;
  /** Minimum number of replicas that the node should host. Below this number, rebalancing moves replicas to the node. */
  readonly floor: number;
}

/**
 * Computes the load bounds of every node.
 * @param slack allowed relative deviation from the fair share, for example 0.05
 */
export function loadBounds(
  nodes: readonly RingNode[],
  shardCount: number,
  replicas: number,
  slack: number,
): Map<string, LoadBounds> {
  const shares = new Map<string, number>();
  let open = [...nodes];
  let left = shardCount * replicas;
  while (open.length > 0) {
    const weight = open.reduce((sum, node) => sum + weightOf(node), 0);
    const share = (node: RingNode): number => (left * weightOf(node)) / weight;
    const full = open.filter((node) => share(node) >= shardCount);
    if (full.length === 0) {
      for (const node of open) shares.set(node.id, share(node));
      break;
    }
    for (const node of full) shares.set(node.id, shardCount);
    left -= shardCount * full.length;
    open = open.filter((node) => !full.includes(node));
  }
  return new Map([...shares].map(([id, share]) => [id, boundsOf(share, shardCount, slack)]));
}

function boundsOf(share: number, shardCount: number, slack: number): LoadBounds {
  return {
    share,
    cap: Math.min(shardCount, Math.ceil((1 + slack) * share)),
    floor: Math.floor((1 - slack) * share),
  };
}
