/**
 * Returns the smallest number of copy operations that gives each shard three replicas and balances the nodes. Searches all placements by
 * dynamic programming, and shares no code with the planner.
 * @param holders nodes that hold each shard at present
 * @param nodes nodes that must hold the shards afterwards
 */
export function fewestMoves(holders: readonly (readonly string[])[], nodes: readonly string[]): number {
  const share = (3 * holders.length) / nodes.length;
  const triples = subsets(nodes, 3);
  let plans = [{ loads: nodes.map(() => 0), moves: 0 }];
  for (const [shard, present] of holders.entries()) {
    const shardsLeft = holders.length - shard - 1;
    const cheapest = new Map<string, (typeof plans)[number]>();
    for (const plan of plans) {
      for (const triple of triples) {
        const loads = nodes.map((node, index) => (plan.loads[index] ?? 0) + Number(triple.includes(node)));
        if (loads.some((load) => load > Math.ceil(share) || load + shardsLeft < Math.floor(share))) continue;
        const moves = plan.moves + triple.filter((node) => !present.includes(node)).length;
        if (moves < (cheapest.get(loads.join())?.moves ?? Infinity)) cheapest.set(loads.join(), { loads, moves });
      }
    }
    plans = [...cheapest.values()];
  }
  return Math.min(...plans.map(({ moves }) => moves));
}

function subsets(items: readonly string[], size: number): string[][] {
  if (size === 0) return [[]];
  return items.flatMap((first, index) => subsets(items.slice(index + 1), size - 1).map((rest) => [first, ...rest]));
}
