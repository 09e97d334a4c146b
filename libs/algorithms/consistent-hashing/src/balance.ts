/** Node with a load: a number of replicas or of leaderships. */
export interface Loaded {
  /** Ideal load of the node, relative to the other nodes. */
  readonly share: number;
  readonly load: number;
}

/** Transfer of one unit of load between two nodes. */
export interface Transfer<Node> {
  readonly shard: number;
  readonly from: Node;
  readonly to: Node;
}

export interface Transfers<Node> {
  /**
   * Starts a search for a chain of load transfers. Returns a function that lists the possible transfers from a given node.
   * The returned function may omit target nodes that it listed in an earlier call.
   */
  search(): (from: Node) => Iterable<Transfer<Node>>;
  apply(transfer: Transfer<Node>): void;
}

/** Returns how much the imbalance falls if a node loses one unit. The imbalance is the sum of `load² / share` over all nodes. */
export function relief({ load, share }: Loaded): number {
  return (2 * load - 1) / share;
}

/** Returns how much the load imbalance rises if a node gains one unit of load. */
export function burden({ load, share }: Loaded): number {
  return (2 * load + 1) / share;
}

/** Reports whether a transfer lowers the imbalance by more than a rounding error. */
function evensOut(from: Loaded, to: Loaded): boolean {
  return burden(to) < relief(from) - 1e-9;
}

/**
 * Balances the load with chains of transfers between nodes (`a` → `b` → `c`), until no chain improves the balance. The result is optimal.
 * Source: Harvey, Ladner, Lovász & Tamir, "Semi-matchings for Bipartite Graphs and Load Balancing", WADS 2003: cost-reducing paths.
 */
export function balance<Node extends Loaded>(nodes: readonly Node[], transfers: Transfers<Node>): void {
  const settled = new Set<Node>();
  let open = nodes;
  while (open.length > 0) {
    const fullest = open.reduce((a, b) => (relief(b) > relief(a) ? b : a));
    const { last, reached } = searchChain(fullest, transfers.search(), settled);
    for (let link = last; link !== undefined; link = reached.get(link.from)) transfers.apply(link);
    if (last !== undefined) continue;
    // The reached nodes cannot relieve the fullest node, so they cannot relieve any other node either.
    for (const node of reached.keys()) settled.add(node);
    open = open.filter((node) => !settled.has(node));
  }
}

/**
 * Searches for the shortest chain of load transfers between nodes that improves the balance.
 * @returns `last`: the final transfer of the chain, or undefined if no chain exists; `reached`: for each visited node, the transfer through
 *   which the search reached it
 */
function searchChain<Node extends Loaded>(
  start: Node,
  transfersFrom: (from: Node) => Iterable<Transfer<Node>>,
  settled: ReadonlySet<Node>,
): { last?: Transfer<Node>; reached: ReadonlyMap<Node, Transfer<Node> | undefined> } {
  const reached = new Map<Node, Transfer<Node> | undefined>([[start, undefined]]);
  // A loop over a `Map` also visits entries that are added during the loop. So the map also serves as the queue of the search.
  for (const node of reached.keys()) {
    let best: Transfer<Node> | undefined;
    for (const transfer of transfersFrom(node)) {
      if (reached.has(transfer.to) || settled.has(transfer.to)) continue;
      reached.set(transfer.to, transfer);
      if (best === undefined || burden(transfer.to) < burden(best.to)) best = transfer;
    }
    if (best !== undefined && evensOut(start, best.to)) return { last: best, reached };
  }
  return { reached };
}
