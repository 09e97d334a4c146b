/** Time limit of every call of a load. An answer is useful only if it arrives within this time. */
export const CALL_MS = 2_000;
/** Number of connections over which a load is spread. */
export const CONNECTIONS = 8;

/** Kind of call with which the benchmark floods a cluster. */
export interface Load {
  /** Number of calls in flight at which the cluster reaches its capacity. */
  readonly inflight: number;
  /** Connects and writes the initial data. Returns a function that makes one call. */
  open(endpoints: readonly string[]): Promise<() => Promise<unknown>>;
}

export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

export function below(bound: number): number {
  return Math.floor(Math.random() * bound);
}

export function anyOf<T>(items: readonly T[]): T {
  return items[below(items.length)] as T;
}
