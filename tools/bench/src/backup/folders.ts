// Followed folders as a follower leaves them with its defaults, if it may not merge.
import { randomBytes } from 'node:crypto';
import { type BackupFolder, DiskFolder, saveRows } from '@synod/backup';
import { changePage, fileOf, fullPrefix, MemoryDisk, ticksOf, withPrefix, writeSegment } from '@synod/backup/testing';
import type { Objects } from './bucket';

export interface Followed extends Objects {
  /** Number of keys at the latest moment. */
  readonly keyCount: number;
}

const CLUSTER_ID = 'bench';
const INTERVAL = ticksOf(5_000);
const DAY_SEGMENTS = 17_280;
const DAY = BigInt(DAY_SEGMENTS) * INTERVAL;
const PAGE_ROWS = 1_000;
const VALUE_BYTES = 1_000;

/**
 * Returns a folder with a full backup for each day, and one change in each segment. The segments before the last full backup have
 * only names, so a restore that read one would fail.
 */
export async function agedFolder(days: number, segmentCount: number = DAY_SEGMENTS): Promise<Followed> {
  const folder = new DiskFolder(new MemoryDisk());
  const fullTs = ticksOf(Date.now()) - BigInt(segmentCount) * INTERVAL;
  for (let day = 0; day < days; day++) await writeFull(folder, fullTs - BigInt(day) * DAY, 1);
  for (let index = 0; index < segmentCount; index++)
    await writeChanges(folder, fullTs, index, rowsOf(PAGE_ROWS + index, 1));
  const files = await folder.list({});
  const olderCount = (days - 1) * DAY_SEGMENTS;
  return {
    keyCount: PAGE_ROWS + segmentCount,
    count: olderCount + files.length,
    at: (index) =>
      files[index - olderCount] ?? { name: fileOf(spanOf(fullTs, index - olderCount)), bytes: VALUE_BYTES },
    read: (name) => folder.read(name),
  };
}

/** Fills a folder with values of 1 KB: two thirds in the full backup, and one third in segments. Half of the changes overwrite a key. */
export async function largeFolder(folder: BackupFolder, megabytes: number): Promise<Followed> {
  const segmentCount = 2 * Math.round(megabytes / 6);
  const pageCount = megabytes - segmentCount;
  const fullTs = ticksOf(Date.now()) - BigInt(segmentCount) * INTERVAL;
  await writeFull(folder, fullTs, pageCount);
  for (let index = 0; index < segmentCount; index++)
    await writeChanges(folder, fullTs, index, rowsOf((pageCount - segmentCount / 2 + index) * PAGE_ROWS, PAGE_ROWS));
  const files = await folder.list({});
  const keyCount = (pageCount + segmentCount / 2) * PAGE_ROWS;
  return { keyCount, count: files.length, at: (index) => files[index]!, read: (name) => folder.read(name) };
}

type Rows = { readonly key: Buffer; readonly value: Buffer }[];

function rowsOf(first: number, count: number): Rows {
  const values = randomBytes(count * VALUE_BYTES);
  return Array.from({ length: count }, (_, index) => ({
    key: Buffer.from(`key/${String(first + index).padStart(10, '0')}`),
    value: values.subarray(index * VALUE_BYTES, (index + 1) * VALUE_BYTES),
  }));
}

async function writeFull(folder: BackupFolder, timestamp: bigint, pageCount: number): Promise<void> {
  async function* pages(): AsyncGenerator<Rows> {
    for (let page = 0; page < pageCount; page++) yield rowsOf(page * PAGE_ROWS, PAGE_ROWS);
  }
  await saveRows(withPrefix(folder, fullPrefix(timestamp)), { clusterId: CLUSTER_ID, timestamp }, pages());
}

function writeChanges(folder: BackupFolder, fullTs: bigint, index: number, rows: Rows): Promise<void> {
  const span = spanOf(fullTs, index);
  return writeSegment(folder, CLUSTER_ID, span, [changePage(rows.map((row) => ({ ...row, version: span.throughTs })))]);
}

function spanOf(fullTs: bigint, index: number): { afterTs: bigint; throughTs: bigint } {
  const afterTs = fullTs + BigInt(index) * INTERVAL;
  return { afterTs, throughTs: afterTs + INTERVAL };
}
