import { type Disk, SynodError } from '@synod/runtime';
import type { Place } from './batch';
import { readRecords, type ReplayedRecord } from './record';
import {
  parseSegmentHeader,
  corruptionError,
  SEGMENT_FORMAT,
  SEGMENT_HEADER_BYTES,
  segmentName,
  segmentNumbers,
  type SegmentHeader,
} from './segment';
import { SegmentReader } from './segment-reader';

export interface ReplayOptions {
  readonly disk: Disk;
  readonly folder: string;
  /** Record kinds that this release can read. If absent, all kinds are accepted. */
  readonly knownKinds?: readonly number[];
  /**
   * Called for each record, in the order of the appends.
   * @param segment number of the segment that contains the record
   */
  readonly onRecord: (record: ReplayedRecord, segment: number) => void;
}

/** State of the log's tail after a replay. */
export interface ReplayEnd {
  readonly oldestSegment: number;
  /** Number of the newest segment; 0 if the log has none. */
  readonly newestSegment: number;
  readonly nextSequence: number;
  /** Last batch of the log. Absent if the log contains no batch. */
  readonly lastBatch?: LastBatch;
  /** Leftover data that a crash left at the ends of segments. Replay ignores this data. */
  readonly overlaps: readonly Overlap[];
}

/** Leftover data at the end of a segment, caused by a crash during `rewriteLastBatch`. Replay ignores it. */
export interface Overlap extends Place {
  /** Encoded records of a duplicate batch at the end of the segment, if there is one. The next segment must begin with the same records. */
  readonly copy: Buffer | undefined;
}

/** Last batch of a log. It is the only batch that may not be durable. */
export interface LastBatch extends Place {
  readonly sequence: number;
  readonly body: Buffer;
}

/**
 * Reads all records in the order in which they were appended, without modifying the log. Invariant `torn-is-not-corrupt`: a torn write at
 * the end of a segment is ignored, because a crash can leave one. Any other invalid data is reported as corruption: skipping it could lose
 * a vote and let Paxos choose two values for one instance.
 * @throws {SynodError} `corrupt` if the log is corrupt; `failed-precondition` if a later release wrote the log in a format that this
 * release cannot read
 */
export async function replay(options: ReplayOptions): Promise<ReplayEnd> {
  const { disk, folder } = options;
  const { oldest, segments } = await neededSegments(disk, folder);
  let end: ReplayEnd = { oldestSegment: oldest, newestSegment: 0, nextSequence: 1, overlaps: [] };
  for (const [index, segment] of segments.entries()) {
    const expected = oldest + index;
    if (segment.number !== expected) throw missing(folder, expected, segments[0]?.number ?? expected);
    const file = await disk.open(segment.name, { readOnly: true });
    try {
      end = await replaySegment(options, await SegmentReader.of(file, segment.number), segment, end);
    } finally {
      await file.close();
    }
  }
  return end;
}

interface Segment {
  readonly name: string;
  readonly number: number;
  /** Header of the segment. Absent if the header is damaged or incomplete. */
  readonly header: SegmentHeader | undefined;
  readonly isFirst: boolean;
  readonly isLast: boolean;
  /** Sequence number of the first batch in the next segment; Infinity if there is no next segment. */
  readonly nextBegins: number;
}

/** Returns the log segments to replay, and the segment number at which the log starts. */
async function neededSegments(
  disk: Disk,
  folder: string,
): Promise<{ readonly oldest: number; readonly segments: readonly Segment[] }> {
  const found = await segmentNumbers(disk, folder);
  const headers = new Map<number, SegmentHeader | undefined>();
  for (const number of found) headers.set(number, await headerOf(disk, segmentName(folder, number)));
  const newest = [...headers.values()].findLast((header) => header !== undefined);
  const oldest = newest?.oldest ?? found[0] ?? 1;
  const numbers = found.filter((number) => number >= oldest);
  const segments = numbers.map((number, index) => ({
    name: segmentName(folder, number),
    number,
    header: headers.get(number),
    isFirst: index === 0,
    isLast: index === numbers.length - 1,
    nextBegins: headers.get(number + 1)?.firstSequence ?? Infinity,
  }));
  return { oldest, segments };
}

async function headerOf(disk: Disk, name: string): Promise<SegmentHeader | undefined> {
  const file = await disk.open(name, { readOnly: true });
  try {
    return parseSegmentHeader(await file.read(0, SEGMENT_HEADER_BYTES));
  } finally {
    await file.close();
  }
}

function missing(folder: string, expected: number, oldestHere: number): SynodError {
  const name = segmentName(folder, expected);
  if (oldestHere <= expected) return corruptionError(name, 0, 'this segment is missing');
  return corruptionError(name, 0, `segments from ${expected} on are needed, but the oldest one here is ${oldestHere}`);
}

async function replaySegment(
  options: ReplayOptions,
  reader: SegmentReader,
  segment: Segment,
  before: ReplayEnd,
): Promise<ReplayEnd> {
  const { name, number, header, isFirst, isLast, nextBegins } = segment;
  if (header === undefined) {
    // The header of a segment is synced before the first batch is written. A segment with an incomplete header must therefore be the last
    // one and contain no batches.
    if (!isLast || (await reader.holdsBatchFrom(0))) throw corruptionError(name, 0, 'its header is damaged');
    return { ...before, newestSegment: number };
  }
  checkHeader(header, segment, before);

  let offset = SEGMENT_HEADER_BYTES;
  let sequence = isFirst ? header.firstSequence : before.nextSequence;
  let { lastBatch } = before;
  const previousOverlap = before.overlaps.find((each) => each.segment === number - 1);
  const cutOff = (): SynodError => corruptionError(name, offset, 'its batch ends within a record');
  while (sequence < nextBegins) {
    const batch = await reader.batchAt(offset);
    if (batch === undefined) break;
    if (batch.sequence !== sequence)
      throw corruptionError(name, offset, `it contains batch ${batch.sequence} instead of batch ${sequence}`);
    if (offset === SEGMENT_HEADER_BYTES && previousOverlap?.copy?.equals(batch.body) === false)
      throw corruptionError(name, offset, `batch ${sequence} differs from its copy in the previous segment`);
    if (batch.syncedOffset > offset)
      throw corruptionError(name, offset, `its batch claims that ${batch.syncedOffset} bytes before it were synced`);
    for (const record of readRecords(batch.body, cutOff)) {
      checkKind(options, record, header, `${name}, batch at offset ${offset}`);
      options.onRecord(record, number);
    }
    lastBatch = { segment: number, offset, sequence, body: batch.body };
    offset += batch.size;
    sequence += 1;
  }
  // A segment that starts with a copied batch got its name only after that batch was durable. If the batch is invalid, it is corrupt.
  if (previousOverlap !== undefined && offset === SEGMENT_HEADER_BYTES)
    throw corruptionError(name, offset, 'its first batch is damaged');
  const overlaps = [...before.overlaps];
  if (offset < reader.size) {
    if (sequence === nextBegins)
      overlaps.push({ segment: number, offset, copy: await copyAt(reader, offset, sequence, name) });
    else if (!isLast) throw corruptionError(name, offset, 'no valid batch begins there, but a later segment exists');
    else if (await reader.holdsBatchFrom(offset))
      throw corruptionError(name, offset, 'no valid batch begins there, but a later one follows');
  }
  return { ...before, newestSegment: number, nextSequence: sequence, ...(lastBatch && { lastBatch }), overlaps };
}

/**
 * Reads the duplicate batch at the end of a segment. A crash can leave a duplicate after `rewriteLastBatch` has copied the batch to the
 * next segment.
 * @returns undefined if there is no valid batch at `offset`
 * @throws {SynodError} `corrupt` if other batches follow
 */
async function copyAt(
  reader: SegmentReader,
  offset: number,
  sequence: number,
  name: string,
): Promise<Buffer | undefined> {
  const copy = await reader.batchAt(offset);
  if ((copy?.sequence ?? sequence) !== sequence || (await reader.holdsBatchFrom(offset + (copy?.size ?? 0))))
    throw corruptionError(name, offset, `it continues, but the next segment begins with batch ${sequence}`);
  return copy?.body;
}

function checkHeader(header: SegmentHeader, segment: Segment, before: ReplayEnd): void {
  const { name, number, isFirst } = segment;
  if (header.format !== SEGMENT_FORMAT) {
    throw new SynodError(
      'failed-precondition',
      `write-ahead log: ${name} has format ${header.format} and this release reads ${SEGMENT_FORMAT}: ` +
        `start Synod ${header.release} or later, which wrote it`,
    );
  }
  if (header.number !== number) throw corruptionError(name, 0, `its header names segment ${header.number}`);
  if (!isFirst && header.firstSequence !== before.nextSequence) {
    const what = `it begins with batch ${header.firstSequence}, but the previous segment ends with ${before.nextSequence - 1}`;
    throw corruptionError(name, 0, what);
  }
}

function checkKind(options: ReplayOptions, record: ReplayedRecord, header: SegmentHeader, where: string): void {
  if (options.knownKinds === undefined || options.knownKinds.includes(record.kind)) return;
  throw new SynodError(
    'failed-precondition',
    `write-ahead log: ${where}: this release does not know record kind ${record.kind} (group ${record.group}): ` +
      `start Synod ${header.release} or later, which wrote it`,
  );
}
