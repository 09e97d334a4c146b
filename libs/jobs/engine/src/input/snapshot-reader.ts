/** Read access to the store at a given timestamp. */
export interface SnapshotReader {
  /** Returns the values of the given keys in the same order; undefined for a key that does not exist. */
  values(keys: readonly Buffer[], readTs: bigint): Promise<readonly (Buffer | undefined)[]>;
  /** Yields the existing keys from `start` to `end` (excluded) with their values, in byte order. An empty `end` means no upper limit. */
  rows(range: {
    readonly start: Buffer;
    readonly end: Buffer;
    readonly readTs: bigint;
  }): AsyncIterable<{ readonly key: Buffer; readonly value: Buffer }>;
}
