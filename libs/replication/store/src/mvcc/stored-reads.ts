// Reads at a timestamp that leave the rows in the memory of the store, for a reader that examines many rows and keeps few.
import { type PointSnapshot, type PointStore, type StoredValue, withSnapshot } from '@synod/runtime';
import { cursorOver, type EntryCursor } from '../tables/entry-cursor';
import { copyBytes, copyOf, noValue } from '../tables/record';
import type { MergedPageOptions } from './merged-page';
import { StoredVersion, type Words, wordsOf } from './stored-version';
import { missingValue, TAG } from './version-row';
import { HISTORY_VISITS, type ScanPage, type Versions, VISITS_MAX } from './versions';

/** Number of rows whose blocks are fetched together. */
const PREFETCH_ROWS = 128;

export interface StoredVersions extends ScanPage {
  readonly entries: readonly StoredVersion[];
}

/**
 * Returns one page of the keys that had a value at `timestamp`. Writes after this call do not change it. With `keysOnly`, a large value is
 * empty.
 * @param pause called after each large value; it returns a promise to let other work run
 */
export function storedPage(
  store: PointStore,
  versions: Versions,
  options: MergedPageOptions,
  pause: () => Promise<void> | undefined,
): Promise<StoredVersions> {
  return withSnapshot(store, async (snapshot) => {
    const page = new PageReader(snapshot, versions, options);
    for (let wait; (wait = page.readUntilWait()) !== undefined;) await wait;
    if (page.hasLargeValues && !options.keysOnly) await page.loadLargeValues(pause);
    return { entries: page.entries, resume: page.resume };
  });
}

class PageReader {
  readonly entries: StoredVersion[] = [];
  resume: Buffer | undefined;
  hasLargeValues = false;
  private readonly rows: EntryCursor;
  private readonly time: Words;
  private hasEnded = false;
  private bytes = 0;
  private visits = 0;

  constructor(
    private readonly snapshot: PointSnapshot,
    private readonly versions: Versions,
    private readonly options: MergedPageOptions,
  ) {
    this.rows = cursorOver(versions.newestRows(snapshot, options));
    this.time = wordsOf(options.timestamp);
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
  async loadLargeValues(pause: () => Promise<void> | undefined): Promise<void> {
    const { entries, snapshot, versions } = this;
    let [bytes, fetched] = [0, 0];
    for (const [at, row] of entries.entries()) {
      if (bytes >= this.options.bytesMax) {
        this.resume = row.key;
        entries.length = at;
        return;
      }
      if (row.tag === TAG.separate) {
        if (at >= fetched) {
          // The amount grows with the page, because a few huge values may fill it.
          const ahead = entries.slice(at, (fetched = at + Math.min(PREFETCH_ROWS, at + 4)));
          await snapshot.prefetch?.(() => ahead.flatMap((each) => largeValueKey(versions, each)));
        }
        locateLargeValue(snapshot, versions, row);
        row.setValue({ bytes: copyOf(row.bytes, row.start, row.end), start: 0, end: row.end - row.start });
        const wait = pause();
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

  private async addEarlier(row: StoredVersion): Promise<void> {
    this.visits += HISTORY_VISITS;
    row.revertTo(await this.versions.readHistory(this.snapshot, row.key, this.options.timestamp));
    this.add(row);
  }

  private add(row: StoredVersion): void {
    if (row.tag === TAG.deleted) return;
    // A full page still looks for the next live key, so that the last page of a range is known to be the last.
    if (this.entries.length >= this.options.limit || this.bytes >= this.options.bytesMax) return this.endAt(row);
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
  /** Beginning of all store keys. */
  private readonly head: Buffer;
  /** Buffer for the store keys of each length of a suffix. */
  private readonly storeKeys: (Buffer | undefined)[] = [];
  private at = 0;
  /** Number of keys whose blocks are fetched. */
  private fetched = 0;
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
    this.snapshot = store.snapshot();
  }

  /**
   * Returns the version of the next key; undefined if the key had no value. It is valid until the next read of the store.
   * @returns a promise if the version is not at hand. The caller must await it, and then call again.
   */
  next(): StoredVersion | undefined | Promise<void> {
    const fetching = this.at === this.fetched ? this.prefetch() : undefined;
    if (fetching !== undefined) return fetching;
    const row = this.earlier ?? this.newest(this.suffixes[this.at] as StoredValue);
    if (this.earlier === undefined && row?.isAfter(this.time) === true) return this.findEarlier(row);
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
    return new StoredVersion(key, this.versions.keys.keyOffset, key.length, found.bytes, found.start, found.end);
  }

  private async findEarlier(row: StoredVersion): Promise<void> {
    row.revertTo(await this.versions.readHistory(this.snapshot, row.key, this.timestamp));
    this.earlier = row;
  }

  /** Fetches the blocks of the next rows, and then those of the large values that the rows name. */
  private prefetch(): Promise<void> | undefined {
    const { snapshot, at } = this;
    this.fetched = at + PREFETCH_ROWS;
    const ahead = (): StoredValue[] => this.suffixes.slice(at, this.fetched);
    const fetchValues = (): Promise<void> | undefined =>
      snapshot.prefetch?.(() => ahead().flatMap((suffix) => largeValueKey(this.versions, this.newest(suffix))));
    const rows = snapshot.prefetch?.(() => ahead().map((suffix) => Buffer.from(this.lendKey(suffix))));
    return rows === undefined ? fetchValues() : rows.then(fetchValues);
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

function largeValueKey({ keys }: Versions, row: StoredVersion | undefined): Buffer[] {
  return row?.tag === TAG.separate ? [keys.value(row.key, row.version).finish()] : [];
}

function locateLargeValue(snapshot: PointSnapshot, { keys }: Versions, row: StoredVersion): void {
  if (!snapshot.locate(keys.value(row.key, row.version).lend(), found)) throw missingValue(row.version);
  row.setValue(found);
}
