import {
  type Entry,
  type KeyRange,
  type PointReader,
  type PointSnapshot,
  type PointStore,
  type PointTransaction,
  readRange,
  type SampledEntry,
  successor,
  withSnapshot,
} from '@synod/runtime';
import type { EntryCursor } from '../tables/entry-cursor';
import { HEADER_BYTES as RECORD_HEADER_BYTES } from '../tables/record';
import { type Drop, Drops, outsideVacant } from './drops';
import { HistoryReader } from './history-reader';
import { bisect, joinPieces, picksOf, type Piece, totalBytes } from './pieces';
import { type DropTime, RowsAfterDrops } from './rows-after-drops';
import { VersionKeys, type VersionRow } from './version-keys';
import { HAS_DEADLINE, HEADER_BYTES, missingValue, TAG, tagOf, TIMESTAMP_BYTES } from './version-row';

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

/** Key range and limits of a survey, which divides the range into pieces and estimates their sizes. */
export interface SurveyOptions {
  readonly start: Buffer;
  /** Exclusive end of the range. Undefined to include all keys from `start` on. */
  readonly end: Buffer | undefined;
  /** Maximum number of rows to read. */
  readonly limit: number;
  readonly pieceBytes: number;
}

/** Live key that stands for others in an estimate. */
export interface SampledKey {
  readonly key: Buffer;
  readonly version: bigint;
  /** Estimated size of the keys and newest values for which it stands. */
  readonly bytes: number;
}

/** Key range `[start, end)`, and the span of time `(afterTs, throughTs]`. */
export interface WriteSpan {
  readonly start: Uint8Array;
  /** Undefined to include all keys from `start` on. */
  readonly end: Uint8Array | undefined;
  readonly afterTs: bigint;
  readonly throughTs: bigint;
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

/** Entry in the history of a key, without the value. */
export interface VersionId {
  readonly key: Buffer;
  readonly version: bigint;
  /**
   * Kind of the version, which determines how it is removed:
   * - `plain`: a small value, stored in a single row. Removing it needs no read.
   * - `linked`: a large value or a deletion. Each has a second row in another table.
   * - `copy`: the duplicate of a newest version, written by `putTwice`. The version itself stays.
   * - `dropped`: a newest version that a drop hides.
   */
  readonly kind: 'plain' | 'linked' | 'copy' | 'dropped';
}

/** One page of results from a scan for obsolete versions. */
export interface GarbagePage {
  /**
   * Obsolete versions, invisible to all reads at or above the garbage-collection floor. The caller must remove them in the order returned,
   * page after page.
   */
  readonly garbage: readonly VersionId[];
  /** Number of versions examined. */
  readonly visited: number;
}

const timestampBits = new DataView(new ArrayBuffer(TIMESTAMP_BYTES));
/**
 * Maximum size of a value that is stored inline, in the version's row. An inline value must be copied when its key is overwritten. A
 * separately stored value costs one more row and one more read.
 */
export const INLINE_BYTES_MAX = 512;
/** Maximum number of keys that one page examines. Bounds the work for a range with many deleted keys. */
export const VISITS_MAX = 20_000;
/** Number of keys that did not exist at the timestamp, after which a page ends. Its client may then take a newer timestamp. */
export const NEWER_KEYS_MAX = 4_096;
/** Cost of one read from a key's history, expressed as a number of examined keys. It counts toward the work limit of a page. */
export const HISTORY_VISITS = 20;
/** Maximum bytes of large values to read for a size estimate. The remaining large values are assumed to have the mean size. */
const SAMPLED_BYTES_MAX = 256 << 10;
/**
 * Ratio of the requested piece size to the size of the subranges that `survey` measures. Subranges are joined into pieces, so a higher
 * ratio gives pieces of more even size.
 */
const SURVEY_FINENESS = 4;
/** Lowest ratio of the size of keys and values to the size of their rows that a survey assumes. */
const SURVEY_SCALE_MIN = 1 / 2;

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

  /** Returns the store keys that `remove` may read. */
  rowsOf({ key, version, kind }: VersionId): Buffer[] {
    if (kind === 'dropped') return [this.rowOf(key)];
    return kind === 'plain' ? [] : [this.rowOf(key), this.keys.history(key, version).finish()];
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

  /**
   * Calls `visit` once for each write or deletion in a span, but not for the deletions of `drops`. Reads the newest version of every key,
   * from a snapshot taken at once.
   */
  visitWrites(store: PointStore, span: WriteSpan, visit: (key: Buffer, timestamp: bigint) => void): Promise<void> {
    const { start, end, afterTs, throughTs } = span;
    const dropTimes = new Set(this.drops.all.map(({ ts }) => ts));
    return withSnapshot(store, async (snapshot) => {
      for await (const { key: stored, value: row } of this.shown(snapshot.range(this.shownRange(start, end)))) {
        const newestTs = row.readBigInt64BE();
        if (newestTs <= afterTs) continue;
        const key = this.keys.keyOfNewest(stored);
        if (newestTs <= throughTs) visit(key, newestTs);
        // The history may hold a duplicate of the newest version.
        const from = this.keys.history(key, newestTs <= throughTs ? newestTs - 1n : throughTs).finish();
        for await (const older of snapshot.range({ start: from, end: this.keys.history(key, afterTs).finish() })) {
          const version = this.keys.versionOfHistory(older.key);
          if (!dropTimes.has(version)) visit(key, version);
        }
      }
    });
  }

  /** Yields the keys in `[start, end)` that were written or deleted after `timestamp`, in order. Reads the newest version of each key. */
  async *keysChangedAfter(
    store: PointStore,
    timestamp: bigint,
    start: Uint8Array = Buffer.alloc(0),
    end?: Uint8Array,
  ): AsyncGenerator<Buffer> {
    const snapshot = store.snapshot();
    const { drops } = this;
    try {
      for await (const { key: stored, value: row } of this.newestRows(snapshot, { start, end, timestamp })) {
        const key = this.keys.keyOfNewest(stored);
        if ((this.dropOf(key, row, drops)?.ts ?? row.readBigInt64BE()) > timestamp) yield key;
      }
    } finally {
      snapshot.release();
    }
  }

  /**
   * Divides a key range into pieces of similar size, counting keys and their newest values. Reads only the first rows of the range, and
   * uses the store's size estimates for the rest.
   */
  async survey(store: PointStore, options: SurveyOptions): Promise<Piece[]> {
    const { start, end, limit, pieceBytes } = options;
    const { head, storedBytes } = await withSnapshot(store, (snapshot) => this.measureHead(snapshot, options));
    const last = head[limit - 1];
    if (last === undefined) return joinPieces(start, head, pieceBytes);
    // The store's estimate includes headers and prefixes, and omits the separate values. The first rows may all be deletions.
    const scale = Math.max(SURVEY_SCALE_MIN, totalBytes(head) / storedBytes);
    const measure = async (from: Buffer, to: Buffer | undefined): Promise<number> =>
      (await store.approximateBytes?.(this.shownRange(from, to))) ?? 0;
    const tail = await bisect(successor(last.start), end, pieceBytes / scale / SURVEY_FINENESS, measure);
    return joinPieces(start, [...head, ...tail.map((piece) => ({ ...piece, bytes: piece.bytes * scale }))], pieceBytes);
  }

  /**
   * Yields about one live key for each `strideBytes` of keys and newest values, in any order, and each at most once. Yields undefined for a
   * pick that does not count, such as an old version, a deletion, or a key outside the window.
   */
  async *sample(snapshot: PointSnapshot, strideBytes: number): AsyncGenerator<SampledKey | undefined> {
    // A row does not tell the size of its large value, so such keys are picked by their values.
    for (const range of [this.shownRange(Buffer.alloc(0), undefined), this.keys.valuesRange()])
      for await (const entry of picksOf(snapshot, range, strideBytes)) yield entry && this.liveKeyOf(snapshot, entry);
  }

  /**
   * Yields pages of versions that are safe to delete. Among a key's versions at or below `floor`, only the newest must stay. If that
   * version is a tombstone, it is safe to delete too. Keeps no snapshot open between pages.
   */
  async *garbage(store: PointStore, floor: bigint, pageRows: number): AsyncGenerator<GarbagePage> {
    /** Most recently scanned key with a version at or below the garbage-collection floor. */
    let covered: Buffer | undefined;
    /**
     * Newest obsolete version of the key being scanned. Its removal is deferred until the key's older versions are removed. Otherwise an
     * old value would reappear.
     */
    const deferred: VersionId[] = [];
    for (let range = this.keys.historyRange(); ;) {
      const rows = await readRange(store, { ...range, limit: pageRows });
      const garbage: VersionId[] = [];
      for (const { key: stored, value: row } of rows) {
        const version = this.keys.versionOfHistory(stored);
        if (version > floor) continue;
        const tag = tagOf(row);
        const id: VersionId = {
          key: this.keys.keyOfHistory(stored),
          version,
          kind: tag === TAG.inline ? 'plain' : 'linked',
        };
        if (covered?.equals(id.key) === true) {
          garbage.push(id);
          continue;
        }
        covered = id.key;
        garbage.push(...deferred.splice(0));
        const replacedAt = row.readBigInt64BE();
        if (tag === TAG.deleted) deferred.push(id);
        else if (replacedAt === version) deferred.push({ ...id, kind: 'copy' });
        else if (replacedAt <= floor) deferred.push(id);
      }
      const last = rows[pageRows - 1];
      if (last === undefined) garbage.push(...deferred);
      yield { garbage, visited: rows.length };
      if (last === undefined) return;
      range = { ...range, start: successor(last.key) };
    }
  }

  /**
   * Yields pages of the rows that a drop hides. They are safe to delete once the `garbage` at a floor at or above the drop's timestamp is
   * gone. Before that, an older value would reappear. Keeps no snapshot open between pages.
   */
  async *droppedRows(store: PointStore, { start, end, upTo }: Drop, pageRows: number): AsyncGenerator<VersionId[]> {
    for (let range = this.shownRange(start, end); ;) {
      const rows = await readRange(store, { ...range, limit: pageRows });
      const hidden: VersionId[] = [];
      for (const { key: stored, value: row } of rows) {
        const [key, version] = [this.keys.keyOfNewest(stored), timestampIn(row, 0, row.length)];
        if (version <= upTo && tagOf(row) !== TAG.deleted && this.shows(key))
          hidden.push({ key, version, kind: 'dropped' });
      }
      yield hidden;
      const last = rows[pageRows - 1];
      if (last === undefined) return;
      range = { ...range, start: successor(last.key) };
    }
  }

  /** Removes an obsolete version that `garbage` or `droppedRows` reported. Does nothing if the version is already gone. */
  remove(transaction: PointTransaction, { key, version, kind }: VersionId): void {
    if (kind === 'dropped') return this.removeDropped(transaction, key, version);
    // After an overwrite, the history has the only copy of the version.
    if (kind === 'copy' && transaction.get(this.keys.newest(key).lend())?.readBigInt64BE() !== version) return;
    const row = kind === 'linked' ? transaction.get(this.keys.history(key, version).lend()) : undefined;
    const tag = row && tagOf(row);
    transaction.remove(this.keys.history(key, version).lend());
    if (tag === TAG.separate) transaction.remove(this.keys.value(key, version).lend());
    // The key may have been written again since the search.
    if (tag === TAG.deleted && this.newestTimestamp(transaction, key) === version)
      transaction.remove(this.keys.newest(key).lend());
  }

  /** Returns undefined if the picked row holds no newest value. */
  liveKeyOf(reader: PointReader, { key: stored, valueBytes, weight }: SampledEntry): SampledKey | undefined {
    const place = this.keys.parse(stored);
    if (place === undefined || !this.shows(place.key)) return undefined;
    const { table, key } = place;
    const row = this.newestRow(reader, key);
    if (row === undefined) return undefined;
    const version = row.readBigInt64BE();
    if (table === 'values' ? version !== place.version : tagOf(row) !== TAG.inline) return undefined;
    const size = table === 'values' ? valueBytes : (this.decode(reader, key, row).value as Buffer).length;
    return { key, version, bytes: weight * (key.length + size) };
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
  private dropOf(key: Uint8Array, row: Buffer, drops = this.drops): Drop | undefined {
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

  private removeDropped(transaction: PointTransaction, key: Buffer, version: bigint): void {
    const row = transaction.get(this.keys.newest(key).lend());
    // The key may have been written again since the search.
    if (row?.readBigInt64BE() !== version) return;
    transaction.remove(this.keys.newest(key).lend());
    if (tagOf(row) === TAG.separate) transaction.remove(this.keys.value(key, version).lend());
  }

  /** Leaves out the newest rows whose keys fail the test of the window. */
  private shown(rows: AsyncIterable<Entry> | Iterable<Entry>): AsyncIterable<Entry> | Iterable<Entry> {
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

  /**
   * Measures the first `limit` rows of a key range. Returns each row's start key and size, and the total space that these rows take in
   * table files.
   */
  private async measureHead(snapshot: PointSnapshot, { start, end, limit }: SurveyOptions) {
    const head: Piece[] = [];
    const sampled = { count: 0, bytes: 0 };
    let storedBytes = 0;
    for await (const { key: stored, value: row } of snapshot.range({ ...this.shownRange(start, end), limit })) {
      const key = this.keys.keyOfNewest(stored);
      const drop = this.dropOf(key, row);
      const shown = drop === undefined ? row : tombstoneRow(drop.ts);
      const isSeparate = tagOf(shown) === TAG.separate;
      const isGuessed = isSeparate && sampled.bytes >= SAMPLED_BYTES_MAX;
      const size = isGuessed ? sampled.bytes / sampled.count : this.decode(snapshot, key, shown).value?.length;
      if (isSeparate) {
        sampled.count++;
        sampled.bytes += size ?? 0;
      }
      head.push({ start: key, bytes: size === undefined ? 0 : key.length + size });
      storedBytes += RECORD_HEADER_BYTES + stored.length + row.length;
    }
    return { head, storedBytes };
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

  private decode(
    reader: PointReader,
    key: Uint8Array,
    row: Buffer,
    version = timestampIn(row, 0, row.length),
  ): Version {
    const deadline = deadlineOf(row);
    const end = deadline === undefined ? row.length : row.length - TIMESTAMP_BYTES;
    if (tagOf(row) === TAG.inline) return { value: row.subarray(HEADER_BYTES, end), version, deadline };
    if (tagOf(row) === TAG.deleted) return { value: undefined, version };
    const value = reader.get(this.keys.value(key, version).lend());
    if (value === undefined) throw missingValue(version);
    return { value, version, deadline };
  }
}

const rowBytes = Buffer.allocUnsafeSlow(HEADER_BYTES + INLINE_BYTES_MAX + TIMESTAMP_BYTES);
const rowFields = new DataView(rowBytes.buffer, rowBytes.byteOffset);
/** Views of `rowBytes`, by their length. */
const lentRows: Buffer[] = [];

/** Returns the row of a version, in a buffer that the next call reuses. A `ByteWriter` would overwrite the store key that it has lent. */
function lendRow(timestamp: bigint, value: Uint8Array | undefined, deadline: bigint | undefined): Buffer {
  const flag = deadline === undefined ? 0 : HAS_DEADLINE;
  let length = HEADER_BYTES;
  rowFields.setBigInt64(0, timestamp);
  if (value === undefined) rowBytes[TIMESTAMP_BYTES] = TAG.deleted;
  else if (value.length > INLINE_BYTES_MAX) rowBytes[TIMESTAMP_BYTES] = TAG.separate | flag;
  else {
    rowBytes[TIMESTAMP_BYTES] = TAG.inline | flag;
    rowBytes.set(value, length);
    length += value.length;
  }
  if (deadline !== undefined) {
    rowFields.setBigInt64(length, deadline);
    length += TIMESTAMP_BYTES;
  }
  return (lentRows[length] ??= rowBytes.subarray(0, length));
}

/** Returns the timestamp of the row from `start` to `end`. `readBigInt64BE` would allocate four bigints. */
function timestampIn(bytes: Buffer, start: number, end: number): bigint {
  if (end - start < HEADER_BYTES) throw new RangeError('the row of a version is cut off');
  for (let at = 0; at < TIMESTAMP_BYTES; at++) timestampBits.setUint8(at, bytes[start + at] as number);
  return timestampBits.getBigInt64(0);
}

function tombstoneRow(timestamp: bigint): Buffer {
  return Buffer.from(lendRow(timestamp, undefined, undefined));
}

function deletionTime(bytes: Buffer, start: number, end: number): bigint | undefined {
  const isDeletion = end - start >= HEADER_BYTES && bytes[start + TIMESTAMP_BYTES] === TAG.deleted;
  return isDeletion ? timestampIn(bytes, start, end) : undefined;
}

function deadlineOf(row: Buffer): bigint | undefined {
  if ((row.readUInt8(TIMESTAMP_BYTES) & HAS_DEADLINE) === 0) return undefined;
  return row.readBigInt64BE(row.length - TIMESTAMP_BYTES);
}
