import type { Change } from '@synod/messages';
import { ByteReader, crc32, type Disk } from '@synod/runtime';
import { type BackupFolder, damaged, readFile } from '../files';
import { readPart, type SavedRow } from '../part';
import type { OnProgress } from '../progress';
import { MARKER_KEY } from '../restore-marker';
import type { Moment } from './catalog';
import { decodeChanges, encodeChanges, fileOf, readSegment } from './segment';
import { verifyFull } from './verify';

/** Rows that a restore writes together. The same moment always gives the same pages, so a restore can continue after one. */
export interface RowPage {
  readonly rows: readonly SavedRow[];
  /** Share of the work that lies before the page, from 0 to 1. */
  readonly fraction: number;
}

export interface MomentOptions {
  /** Empty folder for the rows that do not fit in memory. */
  readonly scratch: Disk;
  /** Size of the changes that are merged in memory at a time. */
  readonly bucketBytes?: number | undefined;
  readonly onProgress?: OnProgress | undefined;
}

/** State of a key after a write. */
type Write = Pick<Change, 'key' | 'value' | 'deadline'>;
/** Writes in the order in which they happened. */
type Pages = AsyncIterable<readonly Write[]>;

/** Keys whose changes fit in memory together. */
interface Bucket {
  readonly saved: Pages;
  readonly changes: Pages;
}

const BUCKET_BYTES = 256 << 20;
/** Memory of a change besides its key and value. */
const CHANGE_BYTES = 300;
/** Size of a page of the result, and of all rows that wait for the scratch folder. */
const PAGE_BYTES = 8 << 20;
const SPILL_BYTES = 32 << 20;

/**
 * Checks all files of a moment. Returns a function that yields the keys that existed at that moment, each once.
 *
 * The changes are merged with the full backup before anything is restored. Replaying them in the new cluster would let a delayed request
 * of an interrupted restore undo a later change. If they do not fit in memory, both sides are split by the hash of the key.
 * Source: Kitsuregawa, Tanaka & Moto-oka, "Application of Hash to Data Base Machine and Its Architecture", 1983 (the Grace hash join).
 * @throws {SynodError} `corrupt` if a file is missing or damaged
 */
export async function openMoment(
  folder: BackupFolder,
  moment: Moment,
  { scratch, bucketBytes = BUCKET_BYTES, onProgress }: MomentOptions,
): Promise<() => AsyncGenerator<RowPage>> {
  const { full } = moment;
  await verifyFull(full, onProgress);
  let changeBytes = 0;
  for await (const changes of changesOf(folder, moment, onProgress))
    for (const change of changes) changeBytes += bytesOf(change);
  const count = Math.max(1, Math.ceil(changeBytes / bucketBytes));
  const totalBytes = full.manifest.parts.reduce((sum, { bytes, keyCount }) => sum + bytes + keyCount * CHANGE_BYTES, 1);

  return async function* () {
    const whole = { saved: savedRowsOf(moment), changes: changesOf(folder, moment) };
    let doneBytes = 0;
    let page = { rows: [] as SavedRow[], bytes: 0 };
    const take = (): RowPage => {
      const taken = { rows: page.rows, fraction: Math.min(0.99, doneBytes / totalBytes) };
      doneBytes += page.bytes;
      page = { rows: [], bytes: 0 };
      return taken;
    };
    for (const bucket of count === 1 ? [whole] : await split(whole, count, scratch)) {
      for await (const rows of merge(bucket)) {
        for (const { key, value, deadline } of rows) {
          if (value === undefined) continue;
          page.rows.push({ key, value, deadline });
          page.bytes += bytesOf({ key, value });
          if (page.bytes >= PAGE_BYTES) yield take();
        }
      }
    }
    if (page.rows.length > 0) yield take();
  };
}

async function* savedRowsOf({ full }: Moment): AsyncGenerator<SavedRow[]> {
  for (const part of full.manifest.parts) yield [...(await readPart(full.folder, part))];
}

/** Yields the changes after the full backup and up to the moment. All changes of a transaction have one version, so none is cut in two. */
async function* changesOf(
  folder: BackupFolder,
  { ts, full, segments }: Moment,
  onProgress?: OnProgress,
): AsyncGenerator<Change[]> {
  const marker = Buffer.from(MARKER_KEY);
  let reachedTs = full.manifest.timestamp;
  for (const [index, segment] of segments.entries()) {
    onProgress?.({ phase: 'reading', fraction: index / segments.length });
    const { clusterId, changes } = await readSegment(folder, segment);
    if (clusterId !== full.manifest.clusterId) throw damaged(`${fileOf(segment)} is from another cluster`);
    yield changes.filter(({ version, key }) => version > reachedTs && version <= ts && !key.equals(marker));
    reachedTs = segment.throughTs;
  }
}

async function* merge({ saved, changes }: Bucket): AsyncGenerator<readonly Write[]> {
  const latest = new Map<string, Write>();
  for await (const page of changes) for (const change of page) latest.set(change.key.toString('latin1'), change);
  for await (const rows of saved) yield rows.filter(({ key }) => !latest.has(key.toString('latin1')));
  yield [...latest.values()];
}

async function split({ saved, changes }: Bucket, count: number, scratch: Disk): Promise<Bucket[]> {
  const savedPages = await spill('saved', saved, count, scratch);
  const changePages = await spill('changes', changes, count, scratch);
  return savedPages.map((pages, index) => ({ saved: pages, changes: changePages[index] as Pages }));
}

/** Writes rows into the scratch folder by the hash of their keys. Returns the rows of each hash, in their order. */
async function spill(name: string, pages: Pages, count: number, scratch: Disk): Promise<Pages[]> {
  const buckets = Array.from({ length: count }, () => ({ waiting: [] as Change[], files: [] as string[] }));
  let waitingBytes = 0;
  const flush = async (): Promise<void> => {
    for (const [index, { waiting, files }] of buckets.entries()) {
      if (waiting.length === 0) continue;
      const fileName = `${name}-${index}-${files.length}`;
      const file = await scratch.open(fileName, { create: true });
      await file.write(0, encodeChanges(waiting.splice(0))).finally(() => file.close());
      files.push(fileName);
    }
    waitingBytes = 0;
  };
  for await (const rows of pages) {
    for (const row of rows) {
      buckets[crc32(row.key) % count]?.waiting.push({ ...row, version: 0n });
      waitingBytes += bytesOf(row);
    }
    if (waitingBytes >= SPILL_BYTES) await flush();
  }
  await flush();
  return buckets.map(async function* ({ files }) {
    for (const file of files) {
      const bytes = await readFile(scratch, file);
      if (bytes === undefined) throw new Error(`the temporary file ${file} was removed during the restore`);
      await scratch.remove(file);
      yield decodeChanges(new ByteReader(bytes, file));
    }
  });
}

function bytesOf({ key, value }: Write): number {
  return CHANGE_BYTES + key.length + (value?.length ?? 0);
}
