/** Leadership transfer of a shard to another node. */
type LeaderMove = { readonly shard: number; readonly to: string };

/**
 * Chooses each shard's leader from its replicas, spreading the leaders evenly across nodes (invariant `leaders-are-spread`). A leader
 * changes only if that improves the balance.
 * @param replicas replica nodes of each shard; never empty
 * @param present current leader of each shard, if any
 * @returns the new leader of each shard
 */
export function spreadLeaders(
  replicas: readonly (readonly string[])[],
  present: readonly (string | undefined)[] = [],
): string[] {
  const leaders = replicas.map((nodes, shard) => {
    const leader = present[shard];
    return leader !== undefined && nodes.includes(leader) ? leader : (nodes[0] as string);
  });
  for (let chain = findChain(replicas, leaders); chain !== undefined; chain = findChain(replicas, leaders)) {
    for (const { shard, to } of chain) leaders[shard] = to;
  }
  return leaders;
}

/**
 * Finds a chain of leadership transfers (`a` → `b` → `c`) that spreads shard leaders more evenly. The first node must lead at least two
 * more shards than the last node. Returns `undefined` if there is no such chain.
 */
function findChain(replicas: readonly (readonly string[])[], leaders: readonly string[]): LeaderMove[] | undefined {
  const led = new Map<string, number>();
  for (const node of new Set(replicas.flat())) led.set(node, 0);
  for (const leader of leaders) led.set(leader, (led.get(leader) ?? 0) + 1);
  const edges = movesByLeader(replicas, leaders);
  for (const [start, count] of [...led].sort(([a, m], [b, n]) => n - m || (a < b ? -1 : 1))) {
    const chain = shortestChain(start, edges, (node) => (led.get(node) ?? 0) <= count - 2);
    if (chain !== undefined) return chain;
  }
  return undefined;
}

/**
 * Finds the possible leadership transfers between nodes. In the result, `get(a).get(b)` is a shard whose leadership can move from node `a`
 * to node `b`.
 */
function movesByLeader(
  replicas: readonly (readonly string[])[],
  leaders: readonly string[],
): Map<string, Map<string, number>> {
  const edges = new Map<string, Map<string, number>>();
  leaders.forEach((leader, shard) => {
    const targets = edges.get(leader) ?? new Map<string, number>();
    edges.set(leader, targets);
    for (const node of replicas[shard] ?? []) {
      if (node !== leader && !targets.has(node)) targets.set(node, shard);
    }
  });
  return edges;
}

/** Finds the shortest chain of leadership transfers from the node `start` to a node that satisfies `isGoal`. */
function shortestChain(
  start: string,
  edges: ReadonlyMap<string, ReadonlyMap<string, number>>,
  isGoal: (node: string) => boolean,
): LeaderMove[] | undefined {
  const reached = new Map<string, readonly LeaderMove[]>([[start, []]]);
  // A loop over a `Map` also visits entries that are added during the loop. So the map also serves as the queue of the search.
  for (const [node, chain] of reached) {
    if (isGoal(node)) return [...chain];
    for (const [to, shard] of edges.get(node) ?? []) {
      if (!reached.has(to)) reached.set(to, [...chain, { shard, to }]);
    }
  }
  return undefined;
}
