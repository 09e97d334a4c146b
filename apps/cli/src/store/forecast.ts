import { remainingMoves, type StoreState, votersOf } from '@synod/metadata';
import { countText } from '../units';

/** Shards of which each node gets a replica. */
type Gains = ReadonlyMap<string, readonly number[]>;

/**
 * Moves that follow the arrival of a node, by the planner's own function. The planner plans anew after each move, and may then choose another
 * giver or another shard. So the forecast names no givers, and `outcome` reports any difference.
 */
export class Forecast {
  private readonly planned: Gains;

  /**
   * @param before last state without the node. A later state could lack moves that have ended already.
   * @param joined first state with the node
   */
  constructor(
    private readonly before: StoreState,
    joined: StoreState,
  ) {
    const moves = remainingMoves({ ...joined, shards: before.shards });
    this.planned = grouped(moves.flatMap(({ shard, to }) => (to === undefined ? [] : [[to, shard] as const])));
  }

  /** Returns lines that name the shards that will move. */
  announcement(): string[] {
    const all = countText(this.before.shards.length, 'shard');
    const lines = [...this.planned].map(
      ([node, shards]) => `${shards.length} of ${all} will move a replica to ${node}: ${shards.join(', ')}`,
    );
    return lines.length === 0 ? ['no shard has to move'] : lines;
  }

  /** Returns lines that name the nodes that have given replicas, and the differences from the announcement. */
  outcome(after: StoreState): string[] {
    const given = changed(this.before, after);
    const gained = changed(after, this.before);
    const lines = [...given].map(([node, shards]) => `${node} has given up ${shardsText(shards)}`);
    for (const node of new Set([...this.planned.keys(), ...gained.keys()])) {
      const [planned = [], got = []] = [this.planned.get(node), gained.get(node)];
      const [more, fewer] = [without(got, planned), without(planned, got)];
      const parts = [more.length > 0 && `also ${shardsText(more)}`, fewer.length > 0 && `not ${shardsText(fewer)}`];
      if (parts.some(Boolean))
        lines.push(`the planner revised its plan on the way: ${node} got ${parts.filter(Boolean).join(', but ')}`);
    }
    return lines;
  }
}

/** Returns the shards in which each node votes in `first`, but not in `second`. Leaves out the shards that only one state has. */
function changed(first: StoreState, second: StoreState): Gains {
  const nodesOf = ({ shards }: StoreState): string[][] =>
    shards.map(({ report }) => votersOf(report).map(({ nodeId }) => nodeId));
  const others = nodesOf(second);
  return grouped(
    nodesOf(first).flatMap((nodes, shard) =>
      without(nodes, others[shard] ?? nodes).map((node) => [node, shard] as const),
    ),
  );
}

function grouped(pairs: readonly (readonly [node: string, shard: number])[]): Gains {
  const nodes = [...new Set(pairs.map(([node]) => node))].sort();
  return new Map(nodes.map((node) => [node, pairs.filter(([each]) => each === node).map(([, shard]) => shard)]));
}

function without<T>(items: readonly T[], others: readonly T[]): T[] {
  return items.filter((item) => !others.includes(item));
}

function shardsText(shards: readonly number[]): string {
  return `${shards.length === 1 ? 'shard' : 'shards'} ${shards.join(', ')}`;
}
