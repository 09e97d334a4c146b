/** Key-value pair in a store. */
export interface Entry {
  readonly key: Buffer;
  readonly value: Buffer;
}

/**
 * Range of keys in unsigned byte order. It includes `start` and excludes `end`. With an empty `start`, the range begins at the first key.
 * `start` and `end` may be longer than the keys that a store accepts.
 */
export interface ForwardRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  /** Maximum number of entries to return. If absent, all entries are returned. */
  readonly limit?: number;
}

/** Range of keys that can be read in either direction. */
export interface KeyRange extends ForwardRange {
  /** True to read from the last key to the first. */
  readonly reverse?: boolean;
  /** Entries that the reader does not need. The store may leave out any of them. */
  readonly omit?: Deletions;
  /** Number of entries after which the reader will probably stop. The store then reads no further ahead. */
  readonly expectedCount?: number | undefined;
}

/** Entries whose values record a deletion at or before some time. */
export interface Deletions {
  /** Returns the time of the deletion that the value at `start` records, if any. Must be pure, and the same function in all reads. */
  readonly timeOf: (bytes: Buffer, start: number, end: number) => bigint | undefined;
  /** Returns the time of a deletion that the entry itself does not record, if any. It must hold for every later read with `timeOf`. */
  readonly impliedTimeOf?: (
    bytes: Buffer,
    keyStart: number,
    valueStart: number,
    valueEnd: number,
  ) => bigint | undefined;
  readonly through: bigint;
}

/** Read access to single keys. The caller may keep and change the returned buffers. */
export interface PointReader {
  /** Returns a copy of a key's value, which the caller may change. */
  get(key: Uint8Array): Buffer | undefined;
}

/**
 * Open transaction on a store. Its reads include its own writes. `put` copies the key and the value. Every call after the end of the
 * transaction throws.
 */
export interface PointTransaction extends PointReader {
  put(key: Uint8Array, value: Uint8Array): void;
  /** Removes a key. Does nothing if the store does not contain the key. */
  remove(key: Uint8Array): void;
}

/** Entry that stands for its neighbours in an estimate. */
export interface SampledEntry {
  readonly key: Buffer;
  readonly valueBytes: number;
  /** Estimated number of entries for which it stands. */
  readonly weight: number;
}

/** Location of a value in the memory of a store: in `bytes`, from `start` up to `end`. */
export interface StoredValue {
  bytes: Buffer;
  start: number;
  end: number;
}

/** Read-only view of a store at one moment. The caller must release the snapshot, because it keeps old data in memory and on disk. */
export interface PointSnapshot extends PointReader {
  /**
   * Finds a key's value like `get`, but copies nothing. Returns false if the key is absent; `into` then means nothing. The
   * caller must not change the bytes. They are valid only until the next read of any store.
   */
  locate(key: Uint8Array, into: StoredValue): boolean;
  /** Like `PointStore.prefetch`, for the reads of this snapshot. */
  prefetch?(keys: () => readonly Uint8Array[]): Promise<void> | undefined;
  /**
   * Decompresses the data of some keys together, which costs less than one by one. The snapshot holds the result until the next call.
   * Does not call `keys` while most reads find their data in memory.
   */
  unpack?(keys: () => readonly Uint8Array[]): void;
  /** Returns the entries of a range in order. Read them with `for await`. */
  range(range: KeyRange): AsyncIterable<Entry> | Iterable<Entry>;
  /**
   * Picks about one entry for each `strideBytes` that a range takes in the store, in any order, and reads little else. Yields undefined for
   * a pick that has met garbage, so that the caller can pace all the work.
   */
  sample?(range: ForwardRange, strideBytes: number): Iterable<SampledEntry | undefined>;
  /** Releases the snapshot. Every later read from the snapshot throws. Repeated calls of `release` do nothing. */
  release(): void;
}

/**
 * Reason for a read, which decides whether a store keeps the data in memory.
 * - `request`: the default.
 * - `scan`: a request for very many keys, such as a report. Only a few of its point reads count, so that it displaces little.
 * - `maintenance`: a digest or a copy, which reads each row once. It does not count.
 */
export type ReadPurpose = 'request' | 'scan' | 'maintenance';

/** Maximum length of a key in a store, in bytes. The limit comes from LMDB. */
export const STORE_KEY_BYTES_MAX = 1_900;

/**
 * Ordered key-value store of a node. Reads of single keys (point reads) are synchronous. Range reads need a snapshot, and may be
 * asynchronous. Keys have 1 to 1,900 bytes. Calls with other keys throw `invalid-argument`.
 *
 * The changes of a transaction are visible immediately after the commit. A crash may undo the latest transactions if they were not flushed.
 * If a change must survive any crash, write it to the write-ahead log first.
 */
export interface PointStore extends PointReader {
  /** Approximate size of the changes that wait in memory for the disk, in bytes. Writers must pause if this size grows too large. */
  readonly pendingBytes: number;
  /**
   * Runs `work` synchronously as one atomic transaction. If `work` throws, the store discards all changes of the transaction and throws the
   * same error. Transactions cannot be nested. `work` must read the store only through its `transaction` argument.
   */
  transaction<T>(work: (transaction: PointTransaction) => T): T;
  /**
   * Returns a read-only view of the current data. Must not be called inside a transaction.
   * @param within the only keys that the caller will read. A long-lived snapshot should name them, so that it keeps no other old data.
   */
  snapshot(within?: ForwardRange, purpose?: ReadPurpose): PointSnapshot;
  /**
   * Removes all keys of a range without reading them. The removal is not atomic: a reader, or a start after a crash, may find any part of
   * the keys. The caller must not write to the range before the promise resolves. Calls take effect in their order.
   */
  dropRange?(range: ForwardRange): Promise<void>;
  /**
   * Fetches keys in the background, so that reading them soon will not wait for the disk. Never rejects.
   * @returns undefined, without a call of `keys`, while reads are quick anyway
   */
  prefetch?(keys: () => readonly Uint8Array[]): Promise<void> | undefined;
  /** Estimates the size of a range before compression, without reading the range. The estimate may omit recent changes. */
  approximateBytes?(range: ForwardRange): Promise<number>;
  /** Waits until all transactions that committed before this call are durable. */
  flush(): Promise<void>;
  /** Makes all transactions durable, then closes the store. Every later call throws or rejects. */
  close(): Promise<void>;
}

/** Implements `PointSnapshot.locate` for a store that has each value in a buffer of its own. */
export function locateWhole(value: Buffer | undefined, into: StoredValue): boolean {
  if (value === undefined) return false;
  into.bytes = value;
  into.start = 0;
  into.end = value.length;
  return true;
}

/** Takes a snapshot immediately, and releases the snapshot when `read` has finished. */
export function withSnapshot<T>(store: PointStore, read: (snapshot: PointSnapshot) => Promise<T>): Promise<T> {
  return withSnapshotOf(store, undefined, read);
}

/** Like `withSnapshot`, for a long read of one range. Meanwhile the store can free the old data of all other keys. */
export async function withSnapshotOf<T>(
  store: PointStore,
  within: ForwardRange | undefined,
  read: (snapshot: PointSnapshot) => Promise<T>,
  purpose?: ReadPurpose,
): Promise<T> {
  const snapshot = store.snapshot(within, purpose);
  try {
    return await read(snapshot);
  } finally {
    snapshot.release();
  }
}

/** Like `withSnapshotOf`, for a read with the purpose `maintenance`. */
export function withMaintenanceSnapshot<T>(
  store: PointStore,
  within: ForwardRange | undefined,
  read: (snapshot: PointSnapshot) => Promise<T>,
): Promise<T> {
  return withSnapshotOf(store, within, read, 'maintenance');
}

/** Returns the entries that a range contains at the time of the call. The entries must fit into memory. */
export function readRange(store: PointStore, range: KeyRange): Promise<Entry[]> {
  return withSnapshotOf(store, range, async (snapshot) => {
    const entries: Entry[] = [];
    for await (const entry of snapshot.range(range)) entries.push(entry);
    return entries;
  });
}
