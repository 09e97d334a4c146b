import type { Bytes, CallOptions } from './options';
import type { KeyWatch, KeyWatchOptions, WatchedKeys } from './watches';

/** Key without its value. */
export interface Key {
  /** Key as text. Bytes that are not UTF-8 appear as `\uFFFD`; use `keyBytes` for such keys. */
  readonly key: string;
  /** Key as bytes. */
  readonly keyBytes: Uint8Array;
}

/** Key with its value. */
export interface KeyValue extends Key {
  /** Value as text. Bytes that are not UTF-8 appear as `\uFFFD`; use `bytes` for such values. */
  readonly value: string;
  /** Value as bytes. */
  readonly bytes: Uint8Array;
}

/** Key with its value, its version and its expiry time. */
export interface Entry extends KeyValue {
  /**
   * Timestamp of the write. Every write of the key raises it, even a write of the same value. It is 0 for a write that the reading
   * transaction has made itself.
   */
  readonly version: bigint;
  /** Time at which the key expires, by the cluster's clock; undefined for a permanent key. */
  readonly expiresAt: Date | undefined;
}

/** Range of keys, in byte order. Leave out a field that you do not need; `undefined` is refused. */
export interface KeyRange {
  /** Key prefix to match. Cannot be combined with `start` or `end`. It accepts only text and bytes, so it suits a value from a request. */
  readonly prefix?: Bytes;
  /** First key of the range. */
  readonly start?: Bytes;
  /** Exclusive end of the key range. */
  readonly end?: Bytes;
}

/** Options that select a page of a range. */
export interface ListOptions {
  /**
   * Maximum number of entries; by default all. The store reads about as many keys, whatever the range holds. After many deletions, the first
   * page must also read past the deleted keys, and later pages skip them.
   */
  readonly limit?: number | undefined;
  /** Whether to go from the last key to the first. */
  readonly reverse?: boolean | undefined;
  /**
   * `cursor` of the previous page; undefined, null or empty for the first page. Any other text, and a cursor of another list or direction,
   * fails with `invalid-argument`.
   *
   * `start` and `end` may change between pages: the next page has the keys of the new range that follow the cursor. A cursor of a range that
   * lies apart from the new one may be refused. Each page reads the present. For pages of one moment, read them in snapshots with the same
   * `at`.
   */
  readonly after?: string | null | undefined;
  /** Whether to leave out the values. */
  readonly keysOnly?: boolean | undefined;
  /** Whether to add `version` and `expiresAt` to each entry. */
  readonly metadata?: boolean | undefined;
}

/**
 * Entries of a range, to be read once with `for await` or `toArray`. Like every iteration of the SDK, it ends at once and releases its
 * snapshot when its consumer leaves: by `break`, by the iterator's `return()`, or by `destroy()` of a `Readable.from`.
 * @example
 * ```ts
 * const page = synod.kv.entries({ prefix: 'notes/' }, { limit: 20, reverse: true });
 * console.log(await page.toArray());
 * if (page.cursor) console.log(await synod.kv.entries({ prefix: 'notes/' }, { limit: 20, reverse: true, after: page.cursor }).toArray());
 * ```
 */
export interface Entries<T> extends AsyncIterable<T> {
  /**
   * Position after the last entry that was read, for the option `after`; undefined if no entries follow. The text is safe in a URL, works in
   * any process, and does not expire. It contains that entry's key, unencrypted. Of `start` and `end`, it keeps only the first byte that
   * differs from the key.
   */
  readonly cursor: string | undefined;
  /**
   * Reads all entries into an array.
   * @example
   * ```ts
   * await synod.kv.put('notes/1', 'buy milk');
   * console.log((await synod.kv.entries('notes/').toArray()).length); // 1
   * ```
   */
  toArray(): Promise<T[]>;
}

/** Options for reading one key. */
export interface GetOptions extends CallOptions {
  /**
   * Maximum staleness of the value, in milliseconds. A stale read can be served by the client's cache or by any replica, but it may miss
   * recent writes, even your own. The default, 0, reads the newest value.
   *
   * The value includes every write that finished more than `maxAgeMs` before the call. A second get may return an older value than the
   * first. Within `maxAgeMs`, the cache answers without a new check of your permissions.
   */
  readonly maxAgeMs?: number;
}

/** Options for writing one key. */
export interface WriteOptions extends CallOptions {
  /**
   * Time to live, in milliseconds. The store deletes the key after this time, usually within a second.
   *
   * `increment` and `append` keep a key's existing expiry time. All other writes replace the expiry time, or remove it without
   * `ttlMs` and `expiresAt`.
   *
   * An expired key is missing for writes and transactions at once. A get or a list may show it for about a second, but no longer: a later
   * get waits for the deletion, and fails with `unavailable` while the store cannot write it.
   */
  readonly ttlMs?: number;
  /**
   * Time at which the key expires, by the cluster's clock, in place of `ttlMs`. It is refused if a wrong clock would end the key at once. A
   * date in 1970 after its first second is refused too, because it is usually a mistake: Unix seconds, or a duration.
   */
  readonly expiresAt?: Date | undefined;
}

/** Counter after an increment. */
export interface CounterEntry {
  /** Sum after the increment. */
  readonly value: number;
  /** Timestamp of the increment. */
  readonly version: bigint;
  /** Time at which the counter expires, by the cluster's clock; undefined for a permanent counter. */
  readonly expiresAt: Date | undefined;
}

/** Options of {@link KeyValues.deleteRange}. */
export interface DeleteRangeOptions extends CallOptions {
  /** Whether the range may cover all keys of the store, as the empty prefix does. */
  readonly all?: boolean | undefined;
  /** Function to call after each page of keys, with the number of all keys deleted so far. */
  readonly onProgress?: ((progress: { readonly deleted: number }) => void) | undefined;
}

/**
 * Keys and values of the sharded store. By default, each call is linearizable: it sees every write that had finished before the call.
 *
 * Concurrent calls are batched automatically, so `Promise.all` is the fast way to write many keys. Each call has its own outcome. The client
 * retries after a network failure or a change of leader, and a write never takes effect twice.
 *
 * A key has 1 to 1,024 bytes, and a value at most 1 MiB. The client copies the bytes that it gets, and each buffer that it returns has
 * memory of its own. Text with half of a surrogate pair is refused. So are the few keys that Synod reserves for messages, records and other
 * namespaces; lists, watches and range deletions leave them out.
 * @example
 * ```ts
 * await synod.kv.put('notes/1', 'buy milk');
 * await synod.kv.putJson('notes/2', { text: 'call Ada', urgent: true });
 * for await (const { key, value } of synod.kv.entries({ prefix: 'notes/' })) console.log(key, value);
 * ```
 */
export interface KeyValues {
  /**
   * Returns a value as text; undefined if the key does not exist.
   * @throws {SynodError} `failed-precondition` if the value is not UTF-8 text
   * @example
   * ```ts
   * await synod.kv.put('theme', 'dark');
   * console.log(await synod.kv.get('theme')); // dark
   * ```
   */
  get(key: Bytes, options?: GetOptions): Promise<string | undefined>;
  /**
   * Returns a value as bytes; undefined if the key does not exist.
   * @example
   * ```ts
   * await synod.kv.put('icon', new Uint8Array([255, 0]));
   * console.log((await synod.kv.getBytes('icon'))?.[0]); // 255
   * ```
   */
  getBytes(key: Bytes, options?: GetOptions): Promise<Uint8Array | undefined>;
  /**
   * Returns a value that was stored with `putJson`; undefined if the key does not exist.
   * @throws {SynodError} `failed-precondition` if the value is not JSON, has a number that would be rounded, or has a field twice
   * @example
   * ```ts
   * await synod.kv.putJson('cart', { items: 2 });
   * console.log((await synod.kv.getJson<{ items: number }>('cart'))?.items); // 2
   * ```
   */
  getJson<T = unknown>(key: Bytes, options?: GetOptions): Promise<T | undefined>;
  /**
   * Returns a value with its version and its expiry time; undefined if the key does not exist.
   * @example
   * ```ts
   * await synod.kv.put('login/7', 'ada', { ttlMs: 60_000 });
   * const entry = await synod.kv.getEntry('login/7');
   * console.log(entry?.version, entry?.expiresAt);
   * ```
   */
  getEntry(key: Bytes, options?: GetOptions): Promise<Entry | undefined>;
  /**
   * Stores a value. If the call fails with `outcome-unknown`, it is safe to call it again.
   * @example
   * ```ts
   * await synod.kv.put('login/7', 'ada', { ttlMs: 3_600_000 });
   * ```
   */
  put(key: Bytes, value: Bytes, options?: WriteOptions): Promise<void>;
  /**
   * Stores a value as JSON. A field that is undefined counts as missing.
   * @throws {SynodError} `invalid-argument` for a value that JSON would change, such as a promise, a `Date`, a `Map`, `NaN` or an instance
   * of a class
   * @example
   * ```ts
   * await synod.kv.putJson('cart', { items: 2 });
   * ```
   */
  putJson(key: Bytes, value: unknown, options?: WriteOptions): Promise<void>;
  /**
   * Deletes a key. Does nothing if the key does not exist.
   * @example
   * ```ts
   * await synod.kv.delete('theme');
   * ```
   */
  delete(key: Bytes, options?: CallOptions): Promise<void>;
  /**
   * Deletes a key, and reports whether it existed. Of several concurrent calls, one gets true. Unlike `delete`, it needs permission to read
   * the key.
   * @example
   * ```ts
   * console.log(await synod.kv.deleteIfExists('theme')); // false
   * ```
   */
  deleteIfExists(key: Bytes, options?: CallOptions): Promise<boolean>;
  /**
   * Deletes the keys that a range has at the start of the call, in pages of 1,000. Others may see a part of the keys deleted. `timeoutMs`
   * limits each page, not the whole call. After the retention time, the call skips the keys that were written again since its start.
   * It needs permission to read and write the range.
   * @returns the number of deleted keys
   * @throws {SynodError} `invalid-argument` for an empty prefix without `all`; `outcome-unknown` if a part of the keys may be gone. It is
   * safe to call it again.
   * @example
   * ```ts
   * await synod.kv.put('drafts/1', 'hello');
   * console.log(await synod.kv.deleteRange('drafts/')); // 1
   * ```
   */
  deleteRange(range: KeyRange | Bytes, options?: DeleteRangeOptions): Promise<number>;
  /**
   * Gives a key a new time to live or expiry time, and keeps its value. The key gets a new version.
   * @param ttlMs time from now, or `{ expiresAt }`; `Infinity` makes the key permanent
   * @returns false if the key does not exist
   * @example
   * ```ts
   * await synod.kv.put('login/7', 'ada', { ttlMs: 60_000 });
   * console.log(await synod.kv.renew('login/7', 3_600_000)); // true
   * ```
   */
  renew(key: Bytes, ttlMs: number | { readonly expiresAt: Date }, options?: CallOptions): Promise<boolean>;
  /**
   * Stores a value only if the key does not exist.
   * @returns whether the value was stored
   * @example
   * ```ts
   * console.log(await synod.kv.insert('seat/7', 'ada')); // true
   * console.log(await synod.kv.insert('seat/7', 'bob')); // false
   * ```
   */
  insert(key: Bytes, value: Bytes, options?: WriteOptions): Promise<boolean>;
  /**
   * Replaces a key's value only if it equals `expected`.
   * @param expected required current value, or undefined if the key must not exist
   * @param value new value, or undefined to delete the key
   * @returns whether the value was replaced
   * @example
   * ```ts
   * await synod.kv.put('seat/7', 'ada');
   * console.log(await synod.kv.compareAndSet('seat/7', 'ada', 'bob')); // true
   * ```
   */
  compareAndSet(
    key: Bytes,
    expected: Bytes | undefined,
    value: Bytes | undefined,
    options?: WriteOptions,
  ): Promise<boolean>;
  /**
   * Adds to a counter and returns the sum. The counter is stored as decimal text. A missing key counts as 0.
   * @param by integer to add, 1 by default; may be negative
   * @throws {SynodError} `failed-precondition` if the stored value or the sum is not a safe integer
   * @example
   * ```ts
   * console.log(await synod.kv.increment('visits', 5)); // 5
   * ```
   */
  increment(key: Bytes, by?: number, options?: WriteOptions): Promise<number>;
  /**
   * Adds to a counter as `increment` does, and returns the sum with the counter's version and expiry time.
   * @example
   * ```ts
   * const { value, expiresAt } = await synod.kv.incrementEntry('calls/ada', 1, { ttlMs: 60_000 });
   * if (value > 100) console.log('try again at', expiresAt);
   * ```
   */
  incrementEntry(key: Bytes, by?: number, options?: WriteOptions): Promise<CounterEntry>;
  /**
   * Adds bytes to the end of a value and returns the new length in bytes. A missing key counts as empty.
   * @throws {SynodError} `failed-precondition` if the value would exceed 1 MiB
   * @example
   * ```ts
   * console.log(await synod.kv.append('log', 'start')); // 5
   * ```
   */
  append(key: Bytes, value: Bytes, options?: WriteOptions): Promise<number>;
  /**
   * Yields the entries of a range with their versions and expiry times.
   * @example
   * ```ts
   * await synod.kv.put('notes/1', 'buy milk');
   * for await (const { key, value, version } of synod.kv.entries('notes/', { metadata: true })) console.log(key, value, version);
   * ```
   */
  entries(
    range: KeyRange | Bytes | undefined,
    options: ListOptions & CallOptions & { readonly metadata: true; readonly keysOnly?: false },
  ): Entries<Entry>;
  /**
   * Yields the key-value pairs in a range, in byte order. Reads from a snapshot taken at the start of the iteration. `timeoutMs` limits each
   * wait for further pairs, not the whole iteration.
   * @param range range or prefix. For all keys, leave it out or pass `{}`; `undefined` is refused.
   */
  entries(
    range?: KeyRange | Bytes,
    options?: ListOptions & CallOptions & { readonly keysOnly?: false },
  ): Entries<KeyValue>;
  /** Yields the keys of a range. With `keysOnly`, their values are not read. */
  entries(range: KeyRange | Bytes | undefined, options: ListOptions & CallOptions): Entries<Key>;
  /**
   * Reports the committed changes of a prefix or a key, in commit order and each transaction whole, also across failures of nodes. The user
   * needs permission to read all these keys. The loop ends without an error when the signal aborts or the client is closed. It throws:
   *
   * - `expired` if the reader, or the cursor in `after`, is further behind than the retention time: begin with a new snapshot;
   * - `invalid-argument` if the cursor is corrupt, or belongs to other keys, another cluster or a restored one: begin with a new snapshot;
   * - `permission-denied` if the permission is missing or was revoked;
   * - `disputed` if replicas differ in watched rows;
   * - `unavailable` if `timeoutMs` has passed, or the cluster was replaced: resume, or connect again.
   * @example
   * ```ts
   * const watch = synod.kv.watch('seats/');
   * await watch.ready;
   * await synod.kv.put('seats/7', 'ada');
   * for await (const { changes } of watch) {
   *   for (const { type, key, value } of changes) console.log(type, key, value);
   *   break;
   * }
   * ```
   */
  watch(keys: WatchedKeys, options?: KeyWatchOptions): KeyWatch;
}
