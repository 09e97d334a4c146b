import { invalid } from './arguments';

/** Use of a prefix by a store. */
export interface PrefixUse {
  readonly adapter: string;
  /** Window and limit of the first limiter. */
  rule?: string;
}

/** Each adapter has a bundle of its own, so they share their table through the global object. */
const USES: unique symbol = Symbol.for('synod.adapter-prefixes');
const shared = globalThis as { [USES]?: WeakMap<object, Map<string, PrefixUse>> };

/**
 * Notes that a store keeps its keys below a prefix. Stores of one adapter may share a prefix, and then get the same result.
 * @param connection first argument of the store
 * @throws {SynodError} `invalid-argument` if clearing this store or another of the connection would delete the keys of both
 */
export function usePrefix(connection: object, adapter: string, prefix: string): PrefixUse {
  const byConnection = (shared[USES] ??= new WeakMap<object, Map<string, PrefixUse>>());
  const uses = byConnection.get(connection) ?? new Map<string, PrefixUse>();
  byConnection.set(connection, uses);
  for (const [other, use] of uses) {
    if (other === prefix && use.adapter === adapter) return use;
    if (!other.startsWith(prefix) && !prefix.startsWith(other)) continue;
    const overlap = `the prefix ${JSON.stringify(prefix)} of ${adapter} overlaps ${JSON.stringify(other)} of a ${use.adapter}`;
    throw invalid(`${overlap}, so clearing one store would delete keys of the other; choose a prefix that is apart`);
  }
  const use = { adapter };
  uses.set(prefix, use);
  return use;
}
