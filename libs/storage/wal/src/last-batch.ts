import { invariant } from '@synod/invariant';
import type { Disk } from '@synod/runtime';
import { batchOf, type Place } from './batch';
import type { ReplayEnd } from './replay';
import { createSegment, SEGMENT_HEADER_BYTES, segmentName, type SegmentHeader } from './segment';

/**
 * Copies the log's last batch to a new segment at startup, then removes the original.
 *
 * After a crash, the last batch may exist only in the page cache. Syncing it again is not enough: after a failed sync, the kernel may mark
 * pages as clean although they never reached the disk (Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020, §3).
 * Rewriting the batch in place is unsafe, because a power cut could destroy the only copy.
 *
 * Invariant `written-before-believed`: the log opens only after its last batch was written and synced again.
 * @param headerOf returns the header for a segment; `firstSequence` is the number of its first batch
 * @returns number of the next segment to create
 */
export async function rewriteLastBatch(
  disk: Disk,
  folder: string,
  { lastBatch, newestSegment, nextSequence, oldestSegment, overlaps }: ReplayEnd,
  headerOf: (number: number, firstSequence: number) => SegmentHeader,
): Promise<number> {
  if (lastBatch === undefined) return Math.max(newestSegment, oldestSegment);
  const { segment, offset, sequence, body } = lastBatch;
  invariant(sequence + 1 === nextSequence, 'written-before-believed', () => `${sequence}, next ${nextSequence}`);
  // If the segment contains only the last batch, replace the whole segment.
  const isAlone = offset === SEGMENT_HEADER_BYTES;
  const number = isAlone ? segment : segment + 1;
  const place = { segment: number, offset: SEGMENT_HEADER_BYTES };
  const batch = batchOf(body, place, { sequence, syncedOffset: SEGMENT_HEADER_BYTES });
  const file = await createSegment(disk, folder, headerOf(number, sequence), batch);
  await file.close();
  for (const overlap of isAlone ? overlaps : [...overlaps, { segment, offset }]) await cut(disk, folder, overlap);
  return Math.max(newestSegment, number + 1);
}

async function cut(disk: Disk, folder: string, { segment, offset }: Place): Promise<void> {
  const file = await disk.open(segmentName(folder, segment));
  try {
    await file.truncate(offset);
    await file.sync();
  } finally {
    await file.close();
  }
}
