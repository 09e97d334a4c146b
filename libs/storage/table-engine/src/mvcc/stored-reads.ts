// Reads at a timestamp that leave the rows in the memory of the store, for a reader that examines many rows and keeps few.
import { type PointSnapshot, type PointStore, type StoredValue, withSnapshot } from '@synod/runtime';
import { cursorOver, type EntryCursor } from '../tables/entry-cursor';
import { copyBytes, copyOf, noValue } from '../tables/record';
import type { Drops } from './drops';
import type { HistoryReader } from './history-reader';
import type { MergedPageOptions } from './merged-page';
import { type Parts, PartsCursor, type RowPosition } from './parts-cursor';
import { StoredVersion, type Words, wordsOf } from './stored-version';
import { missingValue, TAG } from './version-row';
import { HISTORY_VISITS, type ScanPage, type Versions, VISITS_MAX } from './versions';

/** Number of rows whose blocks are fetched together. */
const PREFETCH_ROWS = 128;
/** Number of rows after which a cursor offers its keys again, if the store has declined them. These rows may show that the disk is cold. */
const OFFER_ROWS = 16;
/** Number of rows whose blocks are decompressed together. Blocks of 4 KiB then hold the event loop for about half a millisecond. */
const UNPACK_ROWS = { min: 4, max: 60 } as const;
/** Number of keys from which a cursor counts as a scan. The records of an ordinary page stay below it. */
const SCAN_KEYS_MIN = 512;

export interface StoredPageOptions extends Pick<MergedPageOptions, 'start' | 'end' | 'limit' | 'reverse' | 'keysOnly'> {
  /** Parts of the range to read; by default all of it. */
  readonly parts?: Parts | undefined;
}

/** Settings that the pages of one snapshot share. */
export interface StoredReading extends Pick<MergedPageOptions, 'timestamp' | 'bytesMax' | 'slice'> {
  /**
   * Returns a promise to let other work run. It is called after each large value, and before each seek but the first.
   * @param seek number of further rows that the seek asks for
   */
  readonly pause: (seek?: number) => Promise<void> | undefined;
}

export interface StoredVersions extends ScanPage {
  readonly entries: readonly StoredVersion[];
}

/**
 * Returns pages of the keys that had a value at a timestamp, from one snapshot of the store. Writes after this call do not change them. With
 * `keysOnly`, a large value is empty.
 */
export function storedPages(
  store: PointStore,
  versions: Versions,
  wanted: readonly StoredPageOptions[],
  reading: StoredReading,
): Promise<StoredVersions[]> {
  return withSnapshot(store, async (snapshot) => {
    await reading.slice;
    const time = wordsOf(reading.timestamp);
    const pages: StoredVersions[] = [];
    for (const options of wanted) {
      const pause = pages.length === 0 ? undefined : reading.pause(options.limit);
      if (pause !== undefined) await pause;
      const page = new PageReader(snapshot, versions, options, reading, time);
      for (let wait; (wait = page.readUntilWait()) !== undefined;) await wait;
      if (page.hasLargeValues && !options.keysOnly) await page.loadLargeValues();
      pages.push({ entries: page.entries, resume: page.resume });
    }
    return pages;
  });
}

class PageReader {
  readonly entries: StoredVersion[] = [];
  resume: Buffer | undefined;
  hasLargeValues = false;
  private readonly rows: RowPosition;
  private history: HistoryReader | undefined;
  private hasEnded = false;
  private bytes = 0;
  private visits = 0;

  constructor(
    private readonly snapshot: PointSnapshot,
    private readonly versions: Versions,
    private readonly options: StoredPageOptions,
    private readonly reading: StoredReading,
    private readonly time: Words,
  ) {
    const { parts, reverse } = options;
    // A full page looks at one more row. A read of parts also passes the rows between them.
    const expectedCount = parts === undefined ? options.limit + 1 : undefined;
    const open = ({ start, end }: Pick<StoredPageOptions, 'start' | 'end'>): EntryCursor =>
      cursorOver(versions.newestRows(snapshot, { start, end, timestamp: reading.timestamp, reverse, expectedCount }));
    this.rows =
      parts === undefined
        ? open(options)
        : new PartsCursor(parts, { reverse, keyOffset: versions.keys.keyOffset, open, pause: () => reading.pause(0) });
  }

  /** Returns a promise if it must wait; the caller then calls it again. */
  readUntilWait(): Promise<void> | undefined {
    while (!this.hasEnded) {
      const moved = this.rows.next();
      const wait = typeof moved === 'boolean' ? this.visit(moved) : this.visitLater(moved);
      if (wait !== undefined) return wait;
    }
    return undefined;
  }

  /** Copies the values that are stored apart, and ends the page where they fill it. */
  async loadLargeValues(): Promise<void> {
    const { entries, snapshot, versions } = this;
    let [bytes, fetched] = [0, 0];
    for (const [at, row] of entries.entries()) {
      if (bytes >= this.reading.bytesMax) {
        this.resume = row.key;
        entries.length = at;
        return;
      }
      if (row.tag === TAG.separate) {
        if (at >= fetched) {
          const ahead = entries.slice(at, (fetched = valuesEnd(at)));
          await snapshot.prefetch?.(() => ahead.flatMap((each) => largeValueKey(versions, each)));
        }
        locateLargeValue(snapshot, versions, row);
        row.setValue({ bytes: copyOf(row.bytes, row.start, row.end), start: 0, end: row.end - row.start });
        const wait = this.reading.pause();
        if (wait !== undefined) await wait;
      }
      bytes += row.size;
    }
  }

  private async visitLater(moved: Promise<boolean>): Promise<void> {
    await this.visit(await moved);
  }

  private visit(hasRow: boolean): Promise<void> | undefined {
    this.hasEnded = !hasRow;
    if (!hasRow) return undefined;
    const { bytes, keyStart, valueStart, valueEnd } = this.rows;
    const row = new StoredVersion(
      bytes,
      keyStart + this.versions.keys.keyOffset,
      valueStart,
      bytes,
      valueStart,
      valueEnd,
    );
    if (this.visits++ >= VISITS_MAX) this.endAt(row);
    else if (row.isAfter(this.time)) return this.addEarlier(row);
    else this.add(row);
    return undefined;
  }

  private addEarlier(row: StoredVersion): Promise<void> | undefined {
    const { versions, snapshot, options } = this;
    this.history ??= versions.historyAt(snapshot, this.reading.timestamp, options.reverse ? -1 : 1);
    return versions.olderVersion(this.history, snapshot, row.key)?.then((earlier) => {
      this.visits += HISTORY_VISITS;
      row.revertTo(earlier);
      this.add(row);
    });
  }

  private add(row: StoredVersion): void {
    if (row.tag === TAG.deleted) return;
    // A full page still looks for the next live key, so that the last page of a range is known to be the last.
    if (this.entries.length >= this.options.limit || this.bytes >= this.reading.bytesMax) return this.endAt(row);
    this.entries.push(row);
    this.bytes += row.size;
    if (row.tag === TAG.separate) this.hasLargeValues = true;
  }

  private endAt(row: StoredVersion): void {
    this.resume = row.key;
    this.hasEnded = true;
    this.rows.end();
  }
}

/** Versions that a list of keys had at a timestamp. Writes after its creation do not change them. It must be closed. */
export class VersionCursor {
  readonly length: number;
  private readonly snapshot: PointSnapshot;
  private readonly time: Words;
  private readonly drops: Drops;
  /** Beginning of all store keys. */
  private readonly head: Buffer;
  /** Buffer for the store keys of each length of a suffix. */
  private readonly storeKeys: (Buffer | undefined)[] = [];
  private at = 0;
  /** Number of the key at which to prefetch the next rows and the large values that they name, and to decompress the next blocks. */
  private readonly due = { rows: 0, values: 0, blocks: 0 };
  /** Version of the next key, if it has come from the history. */
  private earlier: StoredVersion | undefined;

  /** @param suffixes keys without their common `prefix` */
  constructor(
    store: PointStore,
    private readonly versions: Versions,
    private readonly timestamp: bigint,
    prefix: Buffer,
    private readonly suffixes: readonly StoredValue[],
  ) {
    this.length = suffixes.length;
    this.head = versions.rowOf(prefix);
    this.time = wordsOf(timestamp);
    this.snapshot = store.snapshot(undefined, suffixes.length >= SCAN_KEYS_MIN ? 'scan' : 'request');
    this.drops = versions.drops;
  }

  /**
   * Returns the version of the next key; undefined if the key had no value. It is valid until the next read of the store.
   * @returns a promise if the version is not at hand. The caller must await it, and then call again.
   */
  next(): StoredVersion | undefined | Promise<void> {
    const fetching = this.at >= this.due.rows ? this.prefetch('rows') : undefined;
    if (fetching !== undefined) return fetching;
    if (this.at >= this.due.blocks) this.unpack();
    const row = this.earlier ?? this.newest(this.suffixes[this.at] as StoredValue);
    if (this.earlier === undefined && row?.isAfter(this.time) === true) return this.findEarlier(row);
    if (row?.tag === TAG.separate && this.at >= this.due.values) return this.prefetch('values') ?? this.next();
    this.earlier = undefined;
    this.at++;
    if (row === undefined || row.tag === TAG.deleted) return undefined;
    if (row.tag === TAG.separate) locateLargeValue(this.snapshot, this.versions, row);
    return row;
  }

  close(): void {
    this.snapshot.release();
  }

  private newest(suffix: StoredValue): StoredVersion | undefined {
    const key = this.lendKey(suffix);
    if (!this.snapshot.locate(key, found)) return undefined;
    const row = new StoredVersion(key, this.versions.keys.keyOffset, key.length, found.bytes, found.start, found.end);
    const drop = this.drops.all.length === 0 ? undefined : this.drops.hiding(row.key, row.version);
    return drop !== undefined && drop.ts <= this.timestamp ? undefined : row;
  }

  private async findEarlier(row: StoredVersion): Promise<void> {
    row.revertTo(await this.versions.readHistory(this.snapshot, row.key, this.timestamp));
    this.earlier = row;
  }

  private prefetch(part: 'rows' | 'values'): Promise<void> | undefined {
    const { at, due } = this;
    due[part] = at + OFFER_ROWS;
    return this.snapshot.prefetch?.(() => {
      // Only the rows that are fetched can name their values without a wait for the disk.
      due[part] = part === 'rows' ? at + PREFETCH_ROWS : Math.min(due.rows, valuesEnd(at));
      if (part === 'rows') return this.keysUpTo(due.rows);
      return this.suffixes.slice(at, due.values).flatMap((suffix) => largeValueKey(this.versions, this.newest(suffix)));
    });
  }

  private unpack(): void {
    const { at, due } = this;
    due.blocks = at + OFFER_ROWS;
    if (this.length - at >= UNPACK_ROWS.min)
      this.snapshot.unpack?.(() => this.keysUpTo((due.blocks = at + UNPACK_ROWS.max)));
  }

  /** Returns the store keys from the next one on. */
  private keysUpTo(end: number): Buffer[] {
    return this.suffixes.slice(this.at, end).map((suffix) => Buffer.from(this.lendKey(suffix)));
  }

  /** Returns the store key for a suffix. The next call may overwrite it. */
  private lendKey({ bytes, start, end }: StoredValue): Buffer {
    const { head } = this;
    const key = (this.storeKeys[end - start] ??= Buffer.concat([head], head.length + end - start));
    copyBytes(bytes, start, end, key, head.length);
    return key;
  }
}

/** Result of the latest `locate`. */
const found = noValue();

/** Returns the row up to which large values are fetched. The amount grows with the read, because a few huge values may end it. */
function valuesEnd(at: number): number {
  return at + Math.min(PREFETCH_ROWS, at + 4);
}

function largeValueKey({ keys }: Versions, row: StoredVersion | undefined): Buffer[] {
  return row?.tag === TAG.separate ? [keys.value(row.key, row.version).finish()] : [];
}

function locateLargeValue(snapshot: PointSnapshot, { keys }: Versions, row: StoredVersion): void {
  if (!snapshot.locate(keys.value(row.key, row.version).lend(), found)) throw missingValue(row.version);
  row.setValue(found);
}
