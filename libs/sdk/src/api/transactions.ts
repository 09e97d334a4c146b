import type { Entries, Entry, Key, KeyRange, KeyValue, ListOptions } from './key-values';
import type { Bytes, CallOptions, MessageOptions } from './options';

/** Read-only view of the store at one moment. After the transaction has ended, all calls fail with `failed-precondition`. */
export interface Snapshot {
  /** Timestamp at which the keys are read. Pass it to {@link Synod.snapshot} to read the same state again. */
  readonly timestamp: bigint;
  /**
   * Returns a value as text; undefined if the key does not exist. Concurrent reads are batched.
   * @example
   * ```ts
   * const [from, to] = await synod.snapshot((now) => Promise.all([now.get('alice'), now.get('bob')]));
   * ```
   */
  get(key: Bytes): Promise<string | undefined>;
  /**
   * Returns a value as bytes; undefined if the key does not exist.
   * @example
   * ```ts
   * const icon = await synod.snapshot((now) => now.getBytes('icon'));
   * ```
   */
  getBytes(key: Bytes): Promise<Uint8Array | undefined>;
  /**
   * Returns a value that was stored with `putJson`; undefined if the key does not exist.
   * @example
   * ```ts
   * const cart = await synod.snapshot((now) => now.getJson<{ items: number }>('cart'));
   * ```
   */
  getJson<T = unknown>(key: Bytes): Promise<T | undefined>;
  /**
   * Returns a value with its version and its expiry time; undefined if the key does not exist.
   * @example
   * ```ts
   * const entry = await synod.snapshot((now) => now.getEntry('login/7'));
   * ```
   */
  getEntry(key: Bytes): Promise<Entry | undefined>;
  /**
   * Yields the entries of a range with their versions and expiry times.
   * @example
   * ```ts
   * const notes = await synod.snapshot((now) => now.entries('notes/', { metadata: true }).toArray());
   * ```
   */
  entries(
    range: KeyRange | Bytes | undefined,
    options: ListOptions & { readonly metadata: true; readonly keysOnly?: false },
  ): Entries<Entry>;
  /**
   * Yields the keys of a range in byte order, with their values. The further rules concern only transactions.
   *
   * The iteration shows the writes that the transaction had made when the iteration began, and none of its later writes. So a loop may copy or delete the keys that it visits.
   *
   * If the transaction writes anything, a concurrent insert into the range counts as a conflict. After such a conflict the transaction gets
   * a turn at the range, so steady writers cannot starve it. The commit needs every shard of `kv`, unless the range lies within one hash
   * tag, such as the prefix `{cart}/`. In the default namespace, a scan of all keys can conflict with writes in other namespaces.
   *
   * A commit checks up to 100 ranges. Beyond that, the SDK merges the nearest ones, and a write between them is a conflict too. Ranges merge
   * only within one collection, one queue, or one prefix that the user may read. A transaction that writes, and scans over 100 of those,
   * fails with `invalid-argument`.
   * @param range range or prefix. For all keys, leave it out or pass `{}`; `undefined` is refused.
   */
  entries(range?: KeyRange | Bytes, options?: ListOptions & { readonly keysOnly?: false }): Entries<KeyValue>;
  /** Yields the keys of a range. With `keysOnly`, their values are not read. */
  entries(range: KeyRange | Bytes | undefined, options: ListOptions): Entries<Key>;
}

/** Options for reading one key in a transaction. */
export interface ReadOptions {
  /**
   * Whether to wait for a turn at the key, and to keep other writers away until the commit, for about a second at most. The function then
   * rarely runs twice, even on a hot key. Lock before other reads, and ask for several keys together with `Promise.all`. The read may move
   * `timestamp` forward, if all earlier reads still hold there.
   *
   * If a process dies during its turn, the others wait about a second, or up to 5 s if its function was slow.
   */
  readonly lock?: boolean | undefined;
}

/** Expiry (TTL) of a key or a record. Without either option, a `put` makes it permanent, and an `update` keeps its expiry. */
export interface ExpiryOptions {
  /** Time to live from the commit, in milliseconds. The store deletes the value after this time, usually within a second. */
  readonly ttlMs?: number | undefined;
  /** Time at which the key expires, by the cluster's clock. Pass the `expiresAt` of an entry to change its value and keep its expiry. */
  readonly expiresAt?: Date | undefined;
}

/** Running transaction. Reads see one snapshot and the transaction's own writes. The writes take effect together, or not at all. */
export interface Transaction extends Snapshot {
  /**
   * Returns a value as text; undefined if the key does not exist. Concurrent reads are batched.
   * @example
   * ```ts
   * await synod.transaction(async (tx) => {
   *   const last = Number((await tx.get('invoices/last', { lock: true })) ?? 0);
   *   tx.put('invoices/last', String(last + 1));
   * });
   * ```
   */
  get(key: Bytes, options?: ReadOptions): Promise<string | undefined>;
  /**
   * Returns a value as bytes; undefined if the key does not exist.
   * @example
   * ```ts
   * await synod.transaction(async (tx) => tx.put('copy', (await tx.getBytes('icon')) ?? ''));
   * ```
   */
  getBytes(key: Bytes, options?: ReadOptions): Promise<Uint8Array | undefined>;
  /**
   * Returns a value that was stored with `putJson`; undefined if the key does not exist.
   * @example
   * ```ts
   * await synod.transaction(async (tx) => {
   *   const cart = (await tx.getJson<string[]>('cart')) ?? [];
   *   tx.putJson('cart', [...cart, 'tea']);
   * });
   * ```
   */
  getJson<T = unknown>(key: Bytes, options?: ReadOptions): Promise<T | undefined>;
  /**
   * Returns a value with its version and its expiry time; undefined if the key does not exist.
   * @example
   * ```ts
   * await synod.transaction(async (tx) => {
   *   const entry = await tx.getEntry('login/7');
   *   if (entry) tx.put('login/7', 'bob', { expiresAt: entry.expiresAt });
   * });
   * ```
   */
  getEntry(key: Bytes, options?: ReadOptions): Promise<Entry | undefined>;
  /**
   * Buffers a write, which takes effect when the transaction commits.
   * @example
   * ```ts
   * await synod.transaction(async (tx) => tx.put('seat/9', 'ada', { ttlMs: 600_000 }));
   * ```
   */
  put(key: Bytes, value: Bytes, options?: ExpiryOptions): void;
  /**
   * Buffers a write of JSON. Refuses the values that {@link KeyValues.putJson} refuses.
   * @example
   * ```ts
   * await synod.transaction(async (tx) => tx.putJson('cart', ['tea']));
   * ```
   */
  putJson(key: Bytes, value: unknown, options?: ExpiryOptions): void;
  /**
   * Deletes a key when the transaction commits.
   * @example
   * ```ts
   * await synod.transaction(async (tx) => tx.delete('cart'));
   * ```
   */
  delete(key: Bytes): void;
  /**
   * Adds to a counter when the transaction commits. The key is not read, so concurrent increments do not make the function run again. A
   * missing key counts as 0, and an expiry time stays. If the value or the sum is no safe integer, the transaction fails with
   * `failed-precondition` and writes nothing. If the transaction also reads the counter, concurrent ones take turns.
   * @param by integer to add, 1 by default; may be negative
   * @param options `ttlMs` applies only if the key has no expiry time yet
   * @example
   * ```ts
   * await synod.transaction(async (tx) => tx.increment('total', 250));
   * console.log(await synod.kv.get('total')); // 250
   * ```
   */
  increment(key: Bytes, by?: number, options?: Pick<ExpiryOptions, 'ttlMs'>): void;
  /**
   * Adds a message to a queue if the transaction commits. A duplicate is dropped, and the transaction goes on.
   * @example
   * ```ts
   * await synod.transaction(async (tx) => {
   *   await issues.in(tx).update({ id: 1 }, { status: 'closed' });
   *   tx.enqueue('mail', { issue: 1 });
   * });
   * ```
   */
  enqueue(queue: string, data: unknown, options?: MessageOptions): void;
  /**
   * Cancels a message like {@link Queues.cancel}, if the transaction commits. It sees the transaction's earlier enqueues, and must be
   * awaited.
   * @example
   * ```ts
   * await synod.queues.enqueue('remind', {}, { id: 'booking-7' });
   * console.log(await synod.transaction((tx) => tx.cancel('remind', 'booking-7'))); // true
   * ```
   */
  cancel(queue: string, id: string): Promise<boolean>;
  /**
   * Runs work that writes outside the transaction on purpose. Without this call, the connection refuses such writes while the function runs.
   * They take effect at once, repeat with each run, and stay if the transaction fails. If they change something that the transaction has
   * read, it fails with `failed-precondition` after the first run.
   * @example
   * ```ts
   * await synod.transaction(async (tx) => {
   *   await tx.outside(() => synod.kv.increment('checkout/runs'));
   *   tx.put('cart', 'paid');
   * });
   * ```
   */
  outside<T>(work: () => T | Promise<T>): Promise<T>;
}

/** Options of {@link Synod.transaction}. */
export interface TransactionOptions extends CallOptions {
  /** Maximum number of runs of the function; 100 by default. If you set it, a run that has met an expired key counts too. */
  readonly attemptsMax?: number;
  /**
   * Whether the transaction may share one commit with others of this connection that wait for the same keys; true by default. A watch reports
   * only the last value that a shared commit gives a key.
   *
   * Each transaction keeps its own sizes, time limit and signal, and gets its result only after the commit. If one throws or ends before the
   * commit is sent, the others commit without it. An unknown outcome is unknown for all that have written. A transaction waits for a turn of
   * its own in these cases:
   *
   * - Its function spends over 20 ms on other things than reads, or awaits another waiting transaction.
   * - It uses over 2,048 keys, records and index entries, 512 KiB, or 50 ranges. A key that is read and written counts twice.
   * - It needs, also in a query, something that an earlier transaction's write gets only at the commit: its `version`, a new expiry time, or
   *   the sum of an `increment`.
   * - It uses `tx.timestamp`, and is not the first in its commit. So no two transactions commit with the same `tx.timestamp`.
   * - It is in its first run, as with `{ lock: true }`, or in the last that `attemptsMax` allows.
   */
  readonly shareCommit?: boolean;
}

/** Options of {@link Synod.snapshot}. */
export interface SnapshotOptions extends CallOptions {
  /**
   * Timestamp at which to read; by default the present. Pass the `timestamp` of an earlier snapshot or transaction. Reads may fail with
   * `expired` if the timestamp is older than the store's retention time.
   */
  readonly at?: bigint | undefined;
}

/** Condition on one key, for {@link Synod.execute}. */
export type Condition =
  | {
      /** Key to check. */
      readonly key: Bytes;
      /** Value that the key must have. */
      readonly equals: Bytes;
    }
  | {
      /** Key to check. */
      readonly key: Bytes;
      /** Whether the key must exist, or be missing. */
      readonly exists: boolean;
    }
  | {
      /** Key to check. */
      readonly key: Bytes;
      /** Version from `getEntry`. The condition holds if the key exists, and nobody has written it since. */
      readonly version: bigint;
    };

/** Read or write of one key in a one-shot transaction. */
export type Operation =
  | ({
      /** Key to read. */
      readonly get: Bytes;
    } & ReadOptions)
  | ({
      /** Key to write. */
      readonly put: Bytes;
      /** New value. */
      readonly value: Bytes;
    } & ExpiryOptions)
  | {
      /** Key to delete. */
      readonly delete: Bytes;
    }
  | {
      /** Key of the counter. */
      readonly increment: Bytes;
      /** Integer to add; 1 by default. */
      readonly by?: number;
      /** Time to live in milliseconds, if the key has no expiry time yet. */
      readonly ttlMs?: number | undefined;
    };

/** Transaction described as a plain object, for {@link Synod.execute}. Unknown fields are refused. */
export interface OneShot {
  /** Conditions that choose between `then` and `else`. Leave the field out for none; `undefined` is refused. */
  readonly conditions?: readonly Condition[];
  /** Operations to run if all conditions hold. */
  readonly then?: readonly Operation[];
  /** Operations to run if a condition does not hold. */
  readonly else?: readonly Operation[];
}

/** Result of {@link Synod.execute}. */
export interface OneShotResult {
  /** Whether all conditions were true. */
  readonly succeeded: boolean;
  /** One entry for each `get` that ran, in order; undefined for a key that does not exist. */
  readonly entries: readonly (KeyValue | undefined)[];
}
