import type { Transfer } from './balance';

/** Operations a second below which a node needs no relief. */
const BUSY_RATE = 1_000;
/** Factor by which a node's load must exceed the mean, and the later load of each node that relieves it. Loads are only estimates. */
const RATIO_MIN = 1.25;
/** Largest load of a shard that is handed back, as a share of the load that was given away. */
const RETURNED_SHARE_MAX = 0.5;

interface Leader {
  readonly id: string;
  readonly led: Set<number>;
  rate: number;
}

interface Shard {
  readonly rate: number;
  readonly candidates: readonly Leader[];
}

/** Returns the nodes that lead far more operations than the others, given the leader and the operations a second of each shard. */
export function busyLeaders(leaders: readonly string[], rates: readonly number[]): string[] {
  const nodes = new Map<string, number>();
  for (const [shard, id] of leaders.entries()) nodes.set(id, (nodes.get(id) ?? 0) + (rates[shard] ?? 0));
  const rateMax = toleratedRate(rates, nodes.size);
  return [...nodes].flatMap(([id, rate]) => (rate > rateMax ? id : []));
}

function toleratedRate(rates: readonly number[], nodeCount: number): number {
  return Math.max(BUSY_RATE, (RATIO_MIN * rates.reduce((sum, rate) => sum + rate, 0)) / nodeCount);
}

/**
 * Relieves the nodes that lead far more operations than the others. Such a node gives a busy shard away, and gets a quiet one back,
 * directly or through a chain of nodes.
 *
 * Invariant `relief-converges`: the numbers of leaderships stay as even as they were, so `spreadLeaders` has nothing to undo, even when the
 * load ends. Every node that gains load stays well below the relieved node, so no choice comes back while the loads stay the same.
 * @param leaders result of `spreadLeaders` for `candidates`
 * @param rates operations a second of each shard
 * @param eligible nodes that may be relieved; by default all
 */
export function relieveLeaders(
  candidates: readonly (readonly string[])[],
  leaders: readonly (string | undefined)[],
  rates: readonly number[],
  eligible?: ReadonlySet<string>,
): readonly (string | undefined)[] {
  if (eligible?.size === 0) return leaders;
  const nodes = new Map(
    [...new Set(candidates.flat())].sort().map((id) => [id, { id, led: new Set<number>(), rate: 0 }]),
  );
  const shards = candidates.map((ids, shard) => ({
    rate: rates[shard] ?? 0,
    candidates: ids.map((id) => nodes.get(id) as Leader),
  }));
  const chosen = [...leaders];
  const appoint = (shard: number, node: Leader): void => {
    node.led.add(shard);
    node.rate += rates[shard] ?? 0;
    chosen[shard] = node.id;
  };
  for (const [shard, id] of leaders.entries()) if (id !== undefined) appoint(shard, nodes.get(id) as Leader);
  const rateMax = toleratedRate(rates, nodes.size);
  for (const node of [...nodes.values()].sort((a, b) => b.rate - a.rate)) {
    if (eligible?.has(node.id) === false) continue;
    while (node.rate > rateMax) {
      const chain = findRelief(node, shards);
      if (chain === undefined) break;
      for (const { shard, from, to } of chain) {
        from.led.delete(shard);
        from.rate -= rates[shard] ?? 0;
        appoint(shard, to);
      }
    }
  }
  return chosen;
}

/** Returns transfers that take the busiest possible shard from a node. */
function findRelief(from: Leader, shards: readonly Shard[]): Transfer<Leader>[] | undefined {
  const rateOf = (shard: number): number => shards[shard]?.rate ?? 0;
  for (const shard of [...from.led].filter((each) => rateOf(each) > 0).sort((a, b) => rateOf(b) - rateOf(a))) {
    for (const to of (shards[shard] as Shard).candidates.toSorted((a, b) => a.rate - b.rate)) {
      const chain = to === from ? undefined : completeChain({ shard, from, to }, shards);
      if (chain !== undefined) return chain;
    }
  }
  return undefined;
}

/** Returns the shortest chain that begins with `first`, and ends at its source or at a node that leads fewer shards than the source. */
function completeChain(first: Transfer<Leader>, shards: readonly Shard[]): Transfer<Leader>[] | undefined {
  const source = first.from;
  const returnedMax = RETURNED_SHARE_MAX * (shards[first.shard] as Shard).rate;
  const chains = new Map([[first.to, [first]]]);
  for (const [from, chain] of chains) {
    const received = shards[(chain.at(-1) as Transfer<Leader>).shard] as Shard;
    const excess = from.rate + received.rate - source.rate / RATIO_MIN;
    if (from === source || (from.led.size < source.led.size && excess <= 0)) return chain;
    for (const shard of from.led) {
      const { rate, candidates } = shards[shard] as Shard;
      if (rate > returnedMax || rate < Math.min(excess, received.rate)) continue;
      for (const to of candidates) if (!chains.has(to)) chains.set(to, [...chain, { shard, from, to }]);
    }
  }
  return undefined;
}
