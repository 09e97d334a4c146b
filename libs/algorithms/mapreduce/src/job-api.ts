/** Input of a user's `map` function: one line of a document. */
export interface MapRecord {
  /**
   * Name of the document: a key in the store, or the path of a file. For the input `logs/*.txt`, the path is relative to `logs/`. Invalid
   * UTF-8 is replaced.
   */
  readonly document: string;
  /** Offset of the line's first byte in the document. */
  readonly offset: number;
  /** Text of the line without LF or CRLF. Invalid UTF-8 is replaced. */
  readonly line: string;
  /** Original bytes of the line. The array is valid only until `map` returns, because its buffer is reused. */
  readonly bytes: Uint8Array;
}

/** Callback that emits a key-value pair. Numbers become decimal strings. Calls are ignored once `map`, `combine` or `reduce` has returned. */
export type Emit = (key: string | number, value: string | number) => void;

/**
 * User-defined MapReduce job, supplied as the default export of a TypeScript file. Its functions must be synchronous and deterministic,
 * because tasks may rerun after a failure.
 */
export interface MapReduceJob {
  /** Processes one line of the input. */
  map(record: MapRecord, emit: Emit): void;
  /**
   * Processes all values of one key. Keys and values are sorted by their UTF-8 bytes. `values` can be read only once, and only during the
   * call. Each emitted pair becomes an output line `key<TAB>value`.
   */
  reduce(key: string, values: Iterable<string>, emit: Emit): void;
  /** Pre-aggregates a subset of a key's values before `reduce`. It may run any number of times per key, and must not emit other keys. */
  combine?(key: string, values: Iterable<string>, emit: Emit): void;
}
