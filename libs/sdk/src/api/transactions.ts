import type { Entries, Entry, Key, KeyRange, KeyValue, ListOptions } from './key-values';
import type { Bytes, CallOptions, MessageOptions } from './options';

/** Read-only view of the store at one moment. After the transaction has ended, all calls fail with `failed-precondition`. */
export interface Snapshot {
  /** Timestamp at which the keys are read. Pass it to `Synod.snapshot` to read the same state again. */
  readonly timestamp: bigint;
  /** Returns a value as text; undefined if the key does not exist. Concurrent reads are batched. */
  get(key: Bytes): Promise<string | undefined>;
  getBytes(key: Bytes): Promise<Uint8Array | undefined>;
  getJson<T = unknown>(key: Bytes): Promise<T | undefined>;
  /** Returns a value with its version and its deadline; undefined if the key does not exist. */
  getEntry(key: Bytes): Promise<Entry | undefined>;
  /** Yields the entries of a range with their versions and deadlines. */
  entries(
    range: KeyRange | Bytes | undefined,
    options: ListOptions & { readonly metadata: true; readonly keysOnly?: false },
  ): Entries<Entry>;
  /**
   * Yields the keys of a range in byte order, with their values. If the transaction writes anything, a concurrent insert into the range
   * counts as a conflict. The commit then needs every shard, unless the range lies within one hash tag, such as the prefix `{cart}/`.
   *
   * The iteration shows the writes that the transaction had made when the iteration began, and none of its later writes.
   * @param range range or prefix; all keys by default
   */
  entries(range?: KeyRange | Bytes, options?: ListOptions & { readonly keysOnly?: false }): Entries<KeyValue>;
  /** Yields the keys of a range. With `keysOnly`, their values are not read. */
  entries(range: KeyRange | Bytes | undefined, options: ListOptions): Entries<Key>;
}

/** Options for reading one key in a transaction. */
export interface ReadOptions {
  /**
   * Whether to wait for a turn at the key, and to keep other writers away until the commit, for about a second at most. The function then
   * rarely runs twice, even on a popular key. Lock before other reads, and ask for several keys together with `Promise.all`.
   * The read may move `timestamp` forward, if all earlier reads still hold there.
   */
  readonly lock?: boolean | undefined;
}

/** End of the life of a value that a transaction writes. Without either option, the key is permanent. */
export interface ExpiryOptions {
  /** Time to live from the commit, in milliseconds. The store deletes the key after this time, usually within a second. */
  readonly ttlMs?: number | undefined;
  /** Time at which the key expires, by the cluster's clock. Pass the `expiresAt` of an entry to change its value and keep its deadline. */
  readonly expiresAt?: Date | undefined;
}

/** Running transaction. Reads see one snapshot and the transaction's own writes. The writes take effect together, or not at all. */
export interface Transaction extends Snapshot {
  /** Returns a value as text; undefined if the key does not exist. Concurrent reads are batched. */
  get(key: Bytes, options?: ReadOptions): Promise<string | undefined>;
  getBytes(key: Bytes, options?: ReadOptions): Promise<Uint8Array | undefined>;
  getJson<T = unknown>(key: Bytes, options?: ReadOptions): Promise<T | undefined>;
  getEntry(key: Bytes, options?: ReadOptions): Promise<Entry | undefined>;
  /** Buffers a write, which takes effect when the transaction commits. */
  put(key: Bytes, value: Bytes, options?: ExpiryOptions): void;
  /** Buffers a write of JSON. Refuses the values that `KeyValues.putJson` refuses. */
  putJson(key: Bytes, value: unknown, options?: ExpiryOptions): void;
  /** Deletes a key when the transaction commits. */
  delete(key: Bytes): void;
  /**
   * Adds to a counter when the transaction commits. The key is not read, so concurrent increments do not make the function run again.
   * A missing key counts as 0, and an expiry time stays. If the value or the sum is no safe integer, the transaction fails with
   * `failed-precondition` and writes nothing.
   * @param by integer to add, 1 by default; may be negative
   * @param options `ttlMs` applies only if the key has no expiry time yet
   */
  increment(key: Bytes, by?: number, options?: Pick<ExpiryOptions, 'ttlMs'>): void;
  /** Adds a message to a queue if the transaction commits. A duplicate is dropped, and the transaction goes on. */
  enqueue(queue: string, data: unknown, options?: MessageOptions): void;
  /** Cancels a message like `Queues.cancel`, if the transaction commits. It sees the transaction's earlier enqueues, and must be awaited. */
  cancel(queue: string, id: string): Promise<boolean>;
  /**
   * Runs work that writes past the transaction on purpose. Without this call, the connection refuses such writes while the function runs.
   * They take effect at once, repeat with each run, and stay if the transaction fails.
   * @example
   * await tx.outside(() => synod.kv.increment('checkout/runs'));
   */
  outside<T>(work: () => T | Promise<T>): Promise<T>;
}

/** Options of `Synod.transaction`. */
export interface TransactionOptions extends CallOptions {
  /** Maximum number of runs of the function; 100 by default. */
  readonly attemptsMax?: number;
  /**
   * Whether the transaction may share one commit with others of this connection that wait for the same keys; true by default. A watch reports
   * only the last value that a shared commit gives a key.
   */
  readonly shareCommit?: boolean;
}

/** Options of `Synod.snapshot`. */
export interface SnapshotOptions extends CallOptions {
  /**
   * Timestamp at which to read; by default the present. Pass the `timestamp` of an earlier snapshot or transaction. Reads may fail with
   * `expired` if the timestamp is older than the store's retention time.
   */
  readonly at?: bigint | undefined;
}

/** Condition on one key in a one-shot transaction (see `Synod.execute`). */
export type Condition =
  | { readonly key: Bytes; readonly equals: Bytes }
  | { readonly key: Bytes; readonly exists: boolean }
  /** Holds if the key exists, and nobody has written it since `getEntry` returned this version. */
  | { readonly key: Bytes; readonly version: bigint };

/** Read or write of one key in a one-shot transaction. */
export type Operation =
  | ({ readonly get: Bytes } & ReadOptions)
  | ({ readonly put: Bytes; readonly value: Bytes } & ExpiryOptions)
  | { readonly delete: Bytes }
  | { readonly increment: Bytes; readonly by?: number; readonly ttlMs?: number | undefined };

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
