import {
  type Entry,
  type KeyRange,
  type PointReader,
  type PointSnapshot,
  type PointStore,
  type PointTransaction,
  withSnapshot,
} from '@synod/runtime';
import type { EntryCursor } from '../tables/entry-cursor';
import { type Drop, Drops, outsideVacant } from './drops';
import { HistoryReader } from './history-reader';
import { type DropTime, RowsAfterDrops } from './rows-after-drops';
import { VersionKeys, type VersionRow } from './version-keys';
import {
  deadlineOf,
  deletionTime,
  HEADER_BYTES,
  INLINE_BYTES_MAX,
  lendRow,
  missingValue,
  TAG,
  tagOf,
  TIMESTAMP_BYTES,
  timestampIn,
  tombstoneRow,
} from './version-row';

/** State of a key after one write. */
export interface Version {
  /** Value of the key. Undefined if the write deleted the key. */
  readonly value: Buffer | undefined;
  /** Timestamp of the write. */
  readonly version: bigint;
  /** Timestamp at which the key expires and may be deleted. Undefined for a permanent key. */
  readonly deadline?: bigint | undefined;
}

/** Key that a scan has found, with the key's value at the timestamp of the scan. */
export interface ScanEntry extends Version {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** Key range, timestamp and limits of one page of a scan. */
export interface PageOptions {
  /** First key of the range. An empty `start` sets no lower limit. */
  readonly start: Uint8Array;
  /** Exclusive end of the range. Undefined to include all keys from `start` on. */
  readonly end: Uint8Array | undefined;
  readonly timestamp: bigint;
  /** Maximum number of entries to return. */
  readonly limit: number;
  /** Target size of a page's keys and values, in bytes. The first entry that reaches this size ends the page. */
  readonly bytesMax: number;
  /** Wait for the processor. The page takes its snapshot of the store at once, and reads it after this wait. */
  readonly slice?: Promise<void> | undefined;
}

/** Selection of keys: those of a range, or those that pass a test. */
export type KeyWindow = { readonly start: Buffer; readonly end: Buffer } | ((key: Buffer) => boolean);

export interface ScanPage {
  readonly entries: readonly ScanEntry[];
  /** First key of the next page. Undefined if this is the last page. Even an empty page can have a next page. */
  readonly resume: Buffer | undefined;
  /** Whether a merged page has ended early, because it has met many keys that are newer than its timestamp. */
  readonly behind?: true | undefined;
  /** Some sources of a merged page that have no live key in the whole range, neither at its timestamp nor later. */
  readonly emptySources?: readonly Versions[] | undefined;
}

/** Maximum number of keys that one page examines. Bounds the work for a range with many deleted keys. */
export const VISITS_MAX = 20_000;
/** Number of keys that did not exist at the timestamp, after which a page ends. Its client may then take a newer timestamp. */
export const NEWER_KEYS_MAX = 4_096;
/** Cost of one read from a key's history, expressed as a number of examined keys. It counts toward the work limit of a page. */
export const HISTORY_VISITS = 20;

/**
 * Keeps the versions of every key in a store (multi-version concurrency control). Writing and reading the newest version need
 * only point reads. Timestamps lie between 1 and 2^63 - 1.
 * Source: Wu et al., "An Empirical Evaluation of In-Memory Multi-Version Concurrency Control", VLDB 2017, §4.2 (time-travel storage).
 */
export class Versions {
  /** Keys that reads of ranges show; by default all. */
  window: KeyWindow | undefined;
  readonly keys: VersionKeys;
  /** Copy of the stored drops. The owner calls `loadDrops` at its start, and whenever it writes their row in another way. */
  drops = Drops.NONE;
  /** Whether a drop has left `drops`. A snapshot from before may still hold its rows. */
  private hasForgottenDrops = false;
  /** Drops that were last read from a snapshot, with their row. */
  private decoded: { readonly row: Buffer; readonly drops: Drops } | undefined;

  /**
   * Creates an accessor for the stored versions of keys.
   * @param prefix common prefix of the store keys that hold the versions
   */
  constructor(prefix: Uint8Array) {
    this.keys = new VersionKeys(prefix);
  }

  loadDrops(reader: PointReader): void {
    this.adopt(Drops.decode(reader.get(this.keys.drops)));
  }

  /**
   * Replaces the drops. A new drop's timestamp must lie above all versions in its range, and below all that are written there later. A drop
   * may leave once `droppedRows` finds nothing.
   */
  putDrops(transaction: PointTransaction, drops: Drops): void {
    this.adopt(drops);
    if (drops.all.length === 0) transaction.remove(this.keys.drops);
    else transaction.put(this.keys.drops, drops.encode());
  }

  /**
   * Writes the newest version of a key, and moves the replaced version into the history. The caller must write the versions of each key in
   * timestamp order.
   * @param value undefined to delete the key
   * @param deadline must be undefined for a deletion
   */
  put(
    transaction: PointTransaction,
    key: Uint8Array,
    timestamp: bigint,
    value: Uint8Array | undefined,
    deadline?: bigint,
  ): void {
    const refilled = this.drops.afterWriteOf(key);
    if (refilled !== undefined) this.putDrops(transaction, refilled);
    const stored = this.keys.newest(key).lend();
    const replaced = transaction.get(stored);
    // An insert of a small value needs no other store key.
    if (replaced === undefined && value !== undefined && value.length <= INLINE_BYTES_MAX)
      return transaction.put(stored, lendRow(timestamp, value, deadline));
    if (replaced !== undefined) {
      const version = replaced.readBigInt64BE();
      const drop = this.dropOf(key, replaced);
      replaced.writeBigInt64BE(drop?.ts ?? timestamp);
      transaction.put(this.keys.history(key, version).lend(), replaced);
      // Drops hide only newest rows. So the history gets the tombstone for which the drop has stood.
      if (drop !== undefined) transaction.put(this.keys.history(key, drop.ts).finish(), tombstoneRow(timestamp));
    }
    // The search for garbage reads only the history, and must find every deletion.
    if (value === undefined) this.putTwice(transaction, key, timestamp, value);
    else this.putNewest(transaction, key, timestamp, value, deadline);
  }

  /**
   * Writes the newest version of a key, plus a duplicate in the history, as store versions 1 and 2 do for every write.
   * This method does not move the replaced version into the history: it relies on that version's duplicate. Never call it after a `put`, or
   * after a duplicate was removed, because the replaced version would be lost.
   */
  putTwice(
    transaction: PointTransaction,
    key: Uint8Array,
    timestamp: bigint,
    value: Uint8Array | undefined,
    deadline?: bigint,
  ): void {
    const row = this.putNewest(transaction, key, timestamp, value, deadline);
    transaction.put(this.keys.history(key, timestamp).lend(), row);
  }

  /**
   * Returns the newest version of a key; undefined if the key was never written.
   * @param values source of the values that are stored apart from their rows
   */
  newest(reader: PointReader, key: Uint8Array, values: PointReader = reader): Version | undefined {
    const row = this.newestRow(reader, key);
    return row && this.decode(values, key, row);
  }

  /** Returns the store key that a write of a key reads. */
  rowOf(key: Uint8Array): Buffer {
    return this.keys.newest(key).finish();
  }

  /** Returns the place of the row with the store key `stored`; undefined if the row belongs to no table. */
  placeOf(stored: Buffer): VersionRow | undefined {
    return this.keys.parse(stored);
  }

  /** Returns the version that a row of any table holds. */
  versionIn(reader: PointReader, { table, key, version }: VersionRow, row: Buffer): Version {
    return table === 'values' ? { value: row, version: version ?? 0n } : this.decode(reader, key, row, version);
  }

  /** Returns the timestamp of the version in a row of the tables `newest` and `history`, if its value is stored apart. */
  largeVersionIn({ version }: VersionRow, row: Buffer): bigint | undefined {
    return tagOf(row) === TAG.separate ? (version ?? row.readBigInt64BE()) : undefined;
  }

  /** Returns the store key at which the large values of a timestamp begin. Large values follow all other rows. */
  largeValuesFrom(timestamp: bigint): Buffer {
    return this.keys.value(Buffer.alloc(0), timestamp).finish();
  }

  /** Returns the timestamp of the last write or deletion of a key; undefined if the key was never written. */
  newestTimestamp(reader: PointReader, key: Uint8Array): bigint | undefined {
    return this.newestRow(reader, key)?.readBigInt64BE();
  }

  /** Returns the timestamp of a key's value; undefined if the key is deleted or was never written. */
  liveTimestamp(reader: PointReader, key: Uint8Array): bigint | undefined {
    const row = this.newestRow(reader, key);
    return row === undefined || tagOf(row) === TAG.deleted ? undefined : row.readBigInt64BE();
  }

  /** Returns the expiry timestamp of a key's newest version. Avoids loading the value if it is large. */
  newestDeadline(reader: PointReader, key: Uint8Array): bigint | undefined {
    const row = this.newestRow(reader, key);
    return row && deadlineOf(row);
  }

  /** Returns the newest version of a key at or below `timestamp`. Needs a range read only if the key has changed since `timestamp`. */
  async readAt(store: PointStore, key: Uint8Array, timestamp: bigint): Promise<Version | undefined> {
    const row = this.newestRow(store, key, timestamp);
    if (row === undefined) return undefined;
    if (row.readBigInt64BE() <= timestamp) return this.decode(store, key, row);
    return withSnapshot(store, (snapshot) => this.readHistory(snapshot, key, timestamp));
  }

  /** Returns one page of the keys that had a value at `timestamp`, in order. Writes after this call do not change the page. */
  page(store: PointStore, { start, end, timestamp, limit, bytesMax, slice }: PageOptions): Promise<ScanPage> {
    return withSnapshot(store, async (snapshot) => {
      await slice;
      const history = this.historyAt(snapshot, timestamp);
      const entries: ScanEntry[] = [];
      let [bytes, visits, newerCount] = [0, 0, 0];
      for await (const { key: stored, value: row } of this.newestRows(snapshot, { start, end, timestamp })) {
        const key = this.keys.keyOfNewest(stored);
        if (entries.length >= limit || bytes >= bytesMax || visits >= VISITS_MAX || newerCount >= NEWER_KEYS_MAX)
          return { entries, resume: key };
        const version = row.readBigInt64BE();
        const read =
          version > timestamp ? this.olderVersion(history, snapshot, key) : this.decode(snapshot, key, row, version);
        visits += read instanceof Promise ? HISTORY_VISITS : 1;
        const found = read instanceof Promise ? await read : read;
        if (found === undefined) newerCount++;
        if (found?.value === undefined) continue;
        entries.push({ key, value: found.value, version: found.version, deadline: found.deadline });
        bytes += key.length + found.value.length;
      }
      return { entries, resume: undefined };
    });
  }

  /**
   * Returns the rows of the newest versions in a range, in order.
   * Keys that were deleted at or before `timestamp` may be missing.
   */
  newestRows(
    snapshot: PointSnapshot,
    {
      start,
      end,
      timestamp,
      reverse = false,
      expectedCount,
    }: Pick<PageOptions, 'start' | 'end' | 'timestamp'> & Pick<KeyRange, 'reverse' | 'expectedCount'>,
  ): AsyncIterable<Entry> | Iterable<Entry> {
    const omit = { timeOf: deletionTime, through: timestamp };
    const drops = this.dropsIn(snapshot);
    const met = drops.within({ start, end }, timestamp);
    if (met.length === 0) {
      const range = this.shownRange(start, end);
      return this.shown(snapshot.range({ start: range.start, end: range.end, reverse, omit, expectedCount }));
    }
    const impliedTimeOf = this.dropTime(drops, met, timestamp);
    const parts = outsideVacant({ start, end }, met).map((part) =>
      this.shown(
        snapshot.range({ ...this.shownRange(part.start, part.end), reverse, omit: { ...omit, impliedTimeOf } }),
      ),
    );
    return new RowsAfterDrops(reverse ? parts.reverse() : parts, impliedTimeOf);
  }

  keyOf(newest: Entry): Buffer {
    return this.keys.keyOfNewest(newest.key);
  }

  /** Returns the key at a cursor over `newestRows`. */
  keyAt(rows: EntryCursor): Buffer {
    return rows.keyFrom(this.keys.keyOffset);
  }

  /** Returns the reader of older versions for one pass over a range. */
  historyAt(snapshot: PointSnapshot, timestamp: bigint, direction?: 1 | -1): HistoryReader {
    return new HistoryReader(this.keys, snapshot, timestamp, direction);
  }

  /**
   * Returns the version that a key had at the timestamp of `history`, given a cursor at its newest row. Returns a promise or undefined only
   * if the key has changed since.
   * @param values source of the values that are stored apart from their rows
   */
  versionAt(
    history: HistoryReader,
    values: PointReader,
    { key, rows }: { readonly key: Buffer; readonly rows: EntryCursor },
  ): Version | Promise<Version | undefined> | undefined {
    const { bytes, valueStart: start, valueEnd: end } = rows;
    const version = timestampIn(bytes, start, end);
    if (version > history.timestamp) return this.olderVersion(history, values, key);
    if (bytes[start + TIMESTAMP_BYTES] !== TAG.inline) return this.decode(values, key, rows.valueFrom(0), version);
    return { value: rows.valueFrom(HEADER_BYTES), version, deadline: undefined };
  }

  /**
   * Returns the version that was written at exactly `timestamp`; undefined if there is none. Needs only point reads.
   * @param keysOnly whether to return an empty value in place of the stored one
   */
  writtenAt(reader: PointReader, key: Uint8Array, timestamp: bigint, keysOnly: boolean): Version | undefined {
    const newest = reader.get(this.keys.newest(key).lend());
    const row = newest?.readBigInt64BE() === timestamp ? newest : reader.get(this.keys.history(key, timestamp).lend());
    if (row === undefined) return undefined;
    if (!keysOnly || tagOf(row) === TAG.deleted) return this.decode(reader, key, row, timestamp);
    return { value: Buffer.alloc(0), version: timestamp, deadline: deadlineOf(row) };
  }

  /** Returns the newest row of a key. In place of a row that a drop at or below `timestamp` hides, returns the drop's tombstone. */
  newestRow(reader: PointReader, key: Uint8Array, timestamp?: bigint): Buffer | undefined {
    const row = reader.get(this.keys.newest(key).lend());
    const drop = row && this.dropOf(key, row);
    return drop === undefined || drop.ts > (timestamp ?? drop.ts) ? row : tombstoneRow(drop.ts);
  }

  shows(key: Buffer): boolean {
    const { window } = this;
    if (typeof window !== 'object') return window?.(key) ?? true;
    return window.start.compare(key) <= 0 && key.compare(window.end) < 0;
  }

  /** Returns the newest rows of the keys in `[start, end)`, as far as they lie within the bounds of the window. */
  shownRange(start: Uint8Array, end: Uint8Array | undefined): ReturnType<VersionKeys['newestRange']> {
    const { window } = this;
    if (typeof window !== 'object') return this.keys.newestRange(start, end);
    const from = window.start.compare(start) > 0 ? window.start : start;
    const to = end === undefined || window.end.compare(end) < 0 ? window.end : end;
    return this.keys.newestRange(from, Buffer.compare(from, to) < 0 ? to : from);
  }

  /** Returns the drop that hides the newest row of a key, if any. */
  dropOf(key: Uint8Array, row: Buffer, drops = this.drops): Drop | undefined {
    if (drops.all.length === 0 || tagOf(row) === TAG.deleted) return undefined;
    return drops.hiding(key, timestampIn(row, 0, row.length));
  }

  /** @param met those of `drops` that the read meets */
  private dropTime(drops: Drops, met: readonly Drop[], timestamp: bigint): DropTime {
    // The rows that were written after the drops need no search.
    const highest = met.reduce((most, { upTo }) => (upTo > most ? upTo : most), 0n);
    return (bytes, keyStart, valueStart, valueEnd) => {
      const version = timestampIn(bytes, valueStart, valueEnd);
      if (version > highest || bytes[valueStart + TIMESTAMP_BYTES] === TAG.deleted) return undefined;
      const drop = drops.hiding(bytes.subarray(keyStart + this.keys.keyOffset, valueStart), version);
      return drop !== undefined && drop.ts <= timestamp ? drop.ts : undefined;
    };
  }

  /** Returns the drops for a snapshot that may have waited. Later drops lie above the timestamp of its read, and change nothing. */
  private dropsIn(snapshot: PointSnapshot): Drops {
    if (!this.hasForgottenDrops) return this.drops;
    const row = snapshot.get(this.keys.drops);
    if (row === undefined) return Drops.NONE;
    if (this.decoded?.row.equals(row) !== true) this.decoded = { row, drops: Drops.decode(row) };
    return this.decoded.drops;
  }

  private adopt(drops: Drops): void {
    const times = new Set(drops.all.map(({ ts }) => ts));
    this.hasForgottenDrops ||= this.drops.all.some(({ ts }) => !times.has(ts));
    this.drops = drops;
  }

  /** Leaves out the newest rows whose keys fail the test of the window. */
  shown(rows: AsyncIterable<Entry> | Iterable<Entry>): AsyncIterable<Entry> | Iterable<Entry> {
    const { window, keys } = this;
    if (typeof window !== 'function') return rows;
    return (async function* () {
      for await (const row of rows) if (window(keys.keyOfNewest(row.key))) yield row;
    })();
  }

  /** Writes a version into the table of newest versions. Returns the version's row, as `lendRow` does. */
  private putNewest(
    transaction: PointTransaction,
    key: Uint8Array,
    timestamp: bigint,
    value: Uint8Array | undefined,
    deadline: bigint | undefined,
  ): Buffer {
    if (value !== undefined && value.length > INLINE_BYTES_MAX)
      transaction.put(this.keys.value(key, timestamp).lend(), value);
    const row = lendRow(timestamp, value, deadline);
    transaction.put(this.keys.newest(key).lend(), row);
    return row;
  }

  /** Returns the version at `timestamp` of a key that has changed since. */
  async readHistory(
    snapshot: PointSnapshot,
    key: Uint8Array,
    timestamp: bigint,
    values: PointReader = snapshot,
  ): Promise<Version | undefined> {
    return this.olderVersion(this.historyAt(snapshot, timestamp), values, key);
  }

  /** Like `readHistory`, for the keys of one pass over a range. Returns a promise only if it must search. */
  olderVersion(history: HistoryReader, values: PointReader, key: Uint8Array): Promise<Version | undefined> | undefined {
    return history
      .find(key)
      ?.then((row) => row && this.decode(values, key, row.value, this.keys.versionOfHistory(row.key)));
  }

  /** Returns the version in a row of the tables `newest` and `history`. */
  decode(reader: PointReader, key: Uint8Array, row: Buffer, version = timestampIn(row, 0, row.length)): Version {
    const deadline = deadlineOf(row);
    const end = deadline === undefined ? row.length : row.length - TIMESTAMP_BYTES;
    if (tagOf(row) === TAG.inline) return { value: row.subarray(HEADER_BYTES, end), version, deadline };
    if (tagOf(row) === TAG.deleted) return { value: undefined, version };
    const value = reader.get(this.keys.value(key, version).lend());
    if (value === undefined) throw missingValue(version);
    return { value, version, deadline };
  }
}
