import { createHash } from 'node:crypto';
import type { Change, DroppedKeys } from '@synod/messages';
import { ByteReader, crc32 } from '@synod/runtime';
import type { Full } from '../catalog/catalog';
import { decodeChanges, encodeChanges } from '../catalog/segment';
import { totalsOf } from '../manifest';
import { readRows, type SavedRow } from '../part';
import type { OnProgress } from '../progress';
import { MARKER_KEY } from '../restore-marker';
import { fetchParts, type Scratch, Spool } from '../scratch';
import { DroppedRanges } from './dropped-ranges';

/** Rows that a restore writes together. */
export interface RowPage {
  readonly rows: readonly SavedRow[];
  /** Share of the work that lies before the page, from 0 to 1. */
  readonly fraction: number;
  /** The same share at the end of the page, if it is known. */
  readonly endFraction?: number;
}

/** Keys that existed at one moment. */
export interface Rows {
  /** Yields each key once, in the same pages at each call. */
  readonly pages: () => AsyncGenerator<RowPage>;
  /** Digest of the changes. The same full backup and digest give the same pages, so a restore can continue after one. */
  readonly digest: string;
}

export interface RowOptions {
  readonly scratch: Scratch;
  /** Reports whether a key is wanted; by default all are. */
  readonly only?: ((key: Buffer) => boolean) | undefined;
  /** Memory for the changed keys that are joined at a time. */
  readonly bucketBytes?: number | undefined;
  readonly onProgress?: OnProgress | undefined;
}

/** State of a key after a write. */
type Write = Pick<Change, 'key' | 'value' | 'deadline'>;

/** Writes in the order in which they happened. */
interface Writes {
  pages(): AsyncIterable<readonly Write[]>;
}

/** Share of the rows whose changed keys fit in memory together. */
interface Bucket {
  readonly saved: Writes;
  /** Changes that no drop has undone. */
  readonly changes: Writes;
  readonly dropped: DroppedRanges;
}

const BUCKET_BYTES = 32 << 20;
/** Memory of a key in a map, and of a decoded row, besides their bytes. */
const [KEY_BYTES, ROW_BYTES] = [64, 300];
/** Size of a page of the result, and of all rows that wait for the scratch folder. */
const [PAGE_BYTES, SPILL_BYTES] = [8 << 20, 16 << 20];
const MARKER = Buffer.from(MARKER_KEY);

/**
 * Joins changes with a full backup before anything is restored. Replaying them in the new cluster would let a delayed request of an
 * interrupted restore undo a later change. If the changed keys do not fit in memory, both sides are split by the hash of the key.
 * Source: Kitsuregawa, Tanaka & Moto-oka, "Application of Hash to Data Base Machine and Its Architecture", 1983 (the Grace hash join).
 */
export class RowJoin {
  /** Changes of consecutive spans of time, oldest first. */
  private readonly spans: Spool[] = [];
  private readonly dropped = new DroppedRanges();
  private readonly hash = createHash('sha256');
  private keyBytes = 0;
  private changeCount = 0;

  constructor(private readonly options: RowOptions) {}

  /** Begins a span of time that precedes all others. Returns the function that takes its changes, in commit order. */
  prependSpan(): (changes: readonly Change[]) => Promise<void> {
    const { scratch, only = () => true } = this.options;
    const spool = new Spool(scratch);
    this.spans.unshift(spool);
    return (all) => {
      const drops = encodeChanges(all.filter(({ dropped }) => dropped !== undefined));
      this.hash.update(drops);
      // The keys of a decoded change are views, which would keep the whole segment in memory.
      for (const { dropped } of decodeChanges(new ByteReader(drops, 'drops'))) this.dropped.add(dropped as DroppedKeys);
      const changes = all.filter(({ key, dropped }) => dropped === undefined && !key.equals(MARKER) && only(key));
      for (const { key } of changes) this.keyBytes += KEY_BYTES + key.length;
      this.changeCount += changes.length;
      const page = encodeChanges(changes);
      this.hash.update(page);
      return spool.add(page);
    };
  }

  /** Reads the full backup that precedes the changes. @throws {BadFile} and then another full backup may be tried */
  async finish(full: Pick<Full, 'folder' | 'manifest'>): Promise<Rows> {
    const { bucketBytes = BUCKET_BYTES } = this.options;
    const count = Math.max(1, Math.ceil(this.keyBytes / bucketBytes));
    const { buckets: saved, rowCount } = await this.readSaved(full, count);
    const changes = await this.splitChanges(count);
    const buckets = saved.map((rows, index) => ({
      saved: rows,
      changes: changes[index] as Writes,
      dropped: this.dropped,
    }));
    const digest = this.hash.update(`${count} ${PAGE_BYTES} ${ROW_BYTES}`).digest('hex').slice(0, 16);
    return { digest, pages: () => pagesOf(buckets, rowCount + this.changeCount) };
  }

  private async readSaved({ folder, manifest }: Pick<Full, 'folder' | 'manifest'>, count: number): Promise<Split> {
    const { scratch, only, onProgress } = this.options;
    if (count > 1 || only !== undefined)
      return split(readRows(folder, manifest.parts, onProgress), count, this.options);
    const checked = await fetchParts(folder, manifest, scratch, onProgress);
    return { buckets: [{ pages: () => readRows(checked, manifest.parts) }], rowCount: totalsOf(manifest).keyCount };
  }

  private async splitChanges(count: number): Promise<readonly Writes[]> {
    const { spans, dropped } = this;
    async function* pages(): AsyncGenerator<Change[]> {
      for (const span of spans)
        for await (const page of span.pages()) yield page.filter(({ key, version }) => !dropped.hides(key, version));
    }
    if (count === 1) return [{ pages }];
    const { buckets } = await split(pages(), count, { scratch: this.options.scratch });
    for (const span of spans) await span.discard();
    return buckets;
  }
}

interface Split {
  readonly buckets: readonly Writes[];
  readonly rowCount: number;
}

/** Writes the wanted rows into the scratch folder, by the hash of their keys. Each bucket keeps their order. */
async function split(
  pages: AsyncIterable<readonly Write[]>,
  count: number,
  { scratch, only }: RowOptions,
): Promise<Split> {
  const buckets = Array.from({ length: count }, () => new Spool(scratch));
  let rowCount = 0;
  try {
    for await (const page of pages) {
      const rows = only === undefined ? page : page.filter(({ key }) => only(key));
      rowCount += rows.length;
      const shares = buckets.map((): Change[] => []);
      for (const { key, value, deadline } of rows)
        shares[crc32(key) % count]?.push({ key, value, deadline, version: 0n });
      for (const [index, share] of shares.entries()) await buckets[index]?.add(encodeChanges(share));
      if (buckets.reduce((sum, { waitingBytes }) => sum + waitingBytes, 0) < SPILL_BYTES) continue;
      for (const bucket of buckets) await bucket.flush();
    }
  } catch (error) {
    for (const bucket of buckets) await bucket.discard();
    throw error;
  }
  return { buckets, rowCount };
}

async function* pagesOf(buckets: readonly Bucket[], writeCount: number): AsyncGenerator<RowPage> {
  let page = { rows: [] as SavedRow[], fraction: 0 };
  let [pageBytes, doneCount] = [0, 0];
  for (const bucket of buckets) {
    for await (const { latest, readCount } of join(bucket)) {
      for (const [at, { key, value, deadline }] of latest.entries()) {
        if (value === undefined) continue;
        // A view would keep its whole file in memory, even as the file's only survivor.
        page.rows.push({ key: Buffer.from(key), value: Buffer.from(value), deadline });
        pageBytes += ROW_BYTES + key.length + value.length;
        if (pageBytes < PAGE_BYTES) continue;
        const endFraction = (doneCount + (readCount * (at + 1)) / latest.length) / writeCount;
        yield { ...page, endFraction };
        [page, pageBytes] = [{ rows: [], fraction: endFraction }, 0];
      }
      doneCount += readCount;
    }
  }
  if (page.rows.length > 0) yield { ...page, endFraction: 1 };
}

/** Yields the last write of each key. Only the changed keys stay in memory, not their values. */
async function* join({ saved, changes, dropped }: Bucket): AsyncGenerator<{ latest: Write[]; readCount: number }> {
  const lastPositions = new Map<string, number>();
  let position = 0;
  for await (const page of changes.pages())
    for (const { key } of page) lastPositions.set(key.toString('latin1'), position++);
  for await (const page of saved.pages())
    yield {
      latest: page.filter(({ key }) => !lastPositions.has(key.toString('latin1')) && !dropped.hides(key, 0n)),
      readCount: page.length,
    };
  position = 0;
  for await (const page of changes.pages()) {
    const latest = page.filter(({ key }, index) => lastPositions.get(key.toString('latin1')) === position + index);
    position += page.length;
    yield { latest, readCount: page.length };
  }
}
