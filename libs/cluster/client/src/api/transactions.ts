import type { KeyRange, KeyValue } from './key-values';
import type { Bytes, CallOptions } from './options';

/** Read-only view of the store at one moment. After the transaction has ended, all calls fail with `failed-precondition`. */
export interface Snapshot {
  /** Timestamp at which the keys are read. Pass it to `Synod.snapshot` to read the same state again. */
  readonly timestamp: bigint;
  /** Returns a value as text; undefined if the key does not exist. Concurrent reads are batched. */
  get(key: Bytes): Promise<string | undefined>;
  getBytes(key: Bytes): Promise<Uint8Array | undefined>;
  getJson<T = unknown>(key: Bytes): Promise<T | undefined>;
  /**
   * Yields the keys of a range in byte order, with their values. If the transaction writes anything, the range must lie within one hash
   * tag, such as the prefix `{cart}/`. A concurrent insert into the range then counts as a conflict.
   *
   * The iteration shows the writes that the transaction had made when the iteration began, and none of its later writes.
   * @param range range or prefix; all keys by default
   */
  entries(range?: KeyRange | Bytes): AsyncIterable<KeyValue>;
}

/** Running transaction. Reads see one snapshot and the transaction's own writes. The writes take effect together, or not at all. */
export interface Transaction extends Snapshot {
  /** Buffers a write, which takes effect when the transaction commits. */
  put(key: Bytes, value: Bytes): void;
  putJson(key: Bytes, value: unknown): void;
  /** Deletes a key when the transaction commits. */
  delete(key: Bytes): void;
}

/** Options of `Synod.transaction`. */
export interface TransactionOptions extends CallOptions {
  /** Maximum number of transaction attempts; 100 by default. */
  readonly attemptsMax?: number;
}

/** Options of `Synod.snapshot`. */
export interface SnapshotOptions extends CallOptions {
  /**
   * Timestamp at which to read; by default the present. Pass the `timestamp` of an earlier snapshot or transaction. Reads may fail with
   * `expired` if the timestamp is older than the store's retention time.
   */
  readonly at?: bigint;
}

/** Condition on one key in a one-shot transaction (see `Synod.execute`). */
export type Condition =
  { readonly key: Bytes; readonly equals: Bytes } | { readonly key: Bytes; readonly exists: boolean };

/** Read or write of one key in a one-shot transaction. */
export type Operation =
  { readonly get: Bytes } | { readonly put: Bytes; readonly value: Bytes } | { readonly delete: Bytes };

/** Transaction described as a plain object, for `Synod.execute`. */
export interface OneShot {
  readonly conditions?: readonly Condition[];
  /** Operations to run if all conditions hold. */
  readonly then?: readonly Operation[];
  /** Operations to run if a condition does not hold. */
  readonly else?: readonly Operation[];
}

/** Result of `Synod.execute`. */
export interface OneShotResult {
  /** Whether all conditions were true. */
  readonly succeeded: boolean;
  /** One entry for each `get` that ran, in order; undefined for a key that does not exist. */
  readonly entries: readonly (KeyValue | undefined)[];
}
