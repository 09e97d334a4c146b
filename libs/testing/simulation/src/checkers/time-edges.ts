import { EDGE, type DependencyGraph } from './dependency-graph';
import { endOf, type Operation } from './history';

/**
 * Adds real-time ordering edges to the graph. Operation A precedes operation B if A ended before B began, or if the same client issued A
 * first. Helper nodes (barriers) keep the number of edges linear.
 * @param nodes operations, indexed by graph node
 */
export function addTimeEdges(graph: DependencyGraph, nodes: readonly Operation<unknown, unknown>[]): void {
  const lastOf = new Map<string, number>();
  const moments = nodes.flatMap((operation, node) => [
    { at: operation.invokedAt, node, ends: false },
    { at: endOf(operation), node, ends: true },
  ]);
  // At equal times beginnings come first: a transaction that begins when another one ends is concurrent with it.
  moments.sort((a, b) => a.at - b.at || Number(a.ends) - Number(b.ends) || a.node - b.node);
  let barrier: number | undefined;
  let ended: number[] = [];
  for (const { at, node, ends } of moments) {
    if (at === Infinity) break;
    if (ends) {
      ended.push(node);
      continue;
    }
    if (ended.length > 0) {
      const next = graph.addNode();
      if (barrier !== undefined) graph.addEdge(barrier, next, EDGE.realtime);
      for (const before of ended) graph.addEdge(before, next, EDGE.realtime);
      barrier = next;
      ended = [];
    }
    if (barrier !== undefined) graph.addEdge(barrier, node, EDGE.realtime);
    const process = nodes[node]?.process ?? '';
    const before = lastOf.get(process);
    if (before !== undefined) graph.addEdge(before, node, EDGE.process);
    lastOf.set(process, node);
  }
}
