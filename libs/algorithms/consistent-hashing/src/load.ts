import { weightOf, zoneOf, type RingNode } from './ring';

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
 * Computes the minimum and maximum replica count of every node. Divides the replicas among the zones first, because each zone may hold only
 * a limited number of a shard's replicas.
 * @param slack allowed relative deviation from the fair share, for example 0.05
 */
export function loadBounds(
  nodes: readonly RingNode[],
  shardCount: number,
  replicas: number,
  slack: number,
): Map<string, LoadBounds> {
  const zones = zonesOf(nodes);
  const perZone = replicasPerZone(zones, replicas);
  const zoneWeight = (zone: RingNode[]): number => zone.reduce((sum, node) => sum + weightOf(node), 0);
  const zoneLimit = (zone: RingNode[]): number => shardCount * Math.min(perZone, zone.length);
  const bounds = new Map<string, LoadBounds>();
  for (const [zone, zoneShare] of divide(shardCount * replicas, zones, zoneWeight, zoneLimit)) {
    for (const [{ id }, share] of divide(zoneShare, zone, weightOf, () => shardCount)) {
      bounds.set(id, boundsOf(share, shardCount, slack));
    }
  }
  return bounds;
}

/** Groups nodes by zone. */
export function zonesOf<Node extends RingNode>(nodes: readonly Node[]): Node[][] {
  const zones = new Map<string, Node[]>(nodes.map((node) => [zoneOf(node), []]));
  for (const node of nodes) zones.get(zoneOf(node))?.push(node);
  return [...zones.values()];
}

/** Returns how many replicas of one shard a zone may hold, if the replicas are spread over the zones as evenly as possible. */
export function replicasPerZone(zones: readonly (readonly unknown[])[], replicas: number): number {
  let limit = 1;
  while (limit < replicas && zones.reduce((room, zone) => room + Math.min(limit, zone.length), 0) < replicas) limit++;
  return limit;
}

/** Divides `total` among the parts in proportion to their weights. No part gets more than its limit; the excess goes to the other parts. */
function divide<Part>(
  total: number,
  parts: readonly Part[],
  weight: (part: Part) => number,
  limit: (part: Part) => number,
): Map<Part, number> {
  const shares = new Map<Part, number>();
  let left = total;
  let weightLeft = parts.reduce((sum, part) => sum + weight(part), 0);
  for (const part of parts.toSorted((a, b) => limit(a) / weight(a) - limit(b) / weight(b))) {
    const share = Math.min(limit(part), (left * weight(part)) / weightLeft);
    shares.set(part, share);
    left -= share;
    weightLeft -= weight(part);
  }
  return shares;
}

/**
 * Returns the range of allowed loads: the fair share plus or minus the fraction `slack`. The range always includes the share rounded down
 * and rounded up.
 */
function boundsOf(share: number, shardCount: number, slack: number): LoadBounds {
  // A rounding error must not give equal nodes different bounds.
  const up = (value: number): number => Math.ceil(value - 1e-6);
  const down = (value: number): number => Math.floor(value + 1e-6);
  return {
    share,
    cap: Math.min(shardCount, Math.max(up(share), down((1 + slack) * share))),
    floor: Math.min(down(share), up((1 - slack) * share)),
  };
}
