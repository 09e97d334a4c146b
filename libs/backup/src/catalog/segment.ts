import { createHash } from 'node:crypto';
import type { Change } from '@synod/messages';
import { ByteReader, ByteWriter, FORMATS, OLDEST_FORMATS } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { type BackupFolder, BadFile, type ListedFile, readFile } from '../files';
import { CHANGES, sortable, ticksOf } from './names';

/** Span of time `(afterTs, throughTs]`. One file, a segment, holds all changes of the store in it. A segment never changes. */
export interface Segment {
  readonly afterTs: Timestamp;
  readonly throughTs: Timestamp;
}

export interface ListedSegment extends Segment, ListedFile {}

/** Size at which a segment is written before its time, and up to which segments are merged. */
export const SEGMENT_BYTES = 8 << 20;
/** Size of the shortest header and the checksum. */
export const SEGMENT_BYTES_MIN = 50;
/** Longest span of a new segment. It bounds the listing that finds the segments with a given timestamp. */
export const SPAN_MAX = ticksOf(3_600_000);
const NAME = /^changes-(\d{19})-(\d{19})$/;
const SHA256_BYTES = 32;
const NO_DEADLINE = 0n;
/** Byte after the version and key of a change. */
const [DELETION, PUT, DROP] = [0, 1, 2];

export function fileOf({ afterTs, throughTs }: Segment): string {
  return `${CHANGES}${sortable(afterTs)}-${sortable(throughTs)}`;
}

/** Returns the segments of a listing in the order of their beginnings. A segment comes before those that it contains. */
export function segmentsIn(files: readonly ListedFile[]): ListedSegment[] {
  const segments: ListedSegment[] = [];
  for (const { name, bytes } of files) {
    const [, after, through] = NAME.exec(name) ?? [];
    if (after !== undefined && through !== undefined)
      segments.push({ name, bytes, afterTs: BigInt(after), throughTs: BigInt(through) });
  }
  return segments.toSorted((a, b) => Number(a.afterTs - b.afterTs || b.throughTs - a.throughTs));
}

/** Encoded changes, with the lowest format of a segment that can hold them. */
export interface ChangePage {
  readonly bytes: Buffer;
  readonly format: number;
}

export function changePage(changes: readonly Change[]): ChangePage {
  const hasDrop = changes.some(({ dropped }) => dropped !== undefined);
  return { bytes: encodeChanges(changes), format: (hasDrop ? FORMATS : OLDEST_FORMATS).backupChanges };
}

/**
 * Writes a segment atomically and durably.
 * @param pages changes in commit order
 */
export async function writeSegment(
  folder: BackupFolder,
  clusterId: string,
  segment: Segment,
  pages: readonly ChangePage[],
): Promise<void> {
  const header = new ByteWriter()
    .varint(pages.reduce<number>((highest, { format }) => Math.max(highest, format), OLDEST_FORMATS.backupChanges))
    .blob(Buffer.from(clusterId))
    .int64(segment.afterTs)
    .int64(segment.throughTs)
    .finish();
  const body = Buffer.concat([header, ...pages.map(({ bytes }) => bytes)]);
  await folder.write(fileOf(segment), Buffer.concat([body, checksumOf(body)]));
}

/** Reads and checks a segment. Decoded changes take far more memory, so decoding is left for later. @throws {BadFile} */
export async function readSegment(
  folder: BackupFolder,
  segment: Segment,
): Promise<{ readonly clusterId: string; readonly decode: () => Change[] }> {
  const file = fileOf(segment);
  const bytes = await readFile(folder, file);
  const body = bytes.subarray(0, -SHA256_BYTES);
  if (!checksumOf(body).equals(bytes.subarray(-SHA256_BYTES))) throw new BadFile(file, 'has a wrong checksum');
  const from = new ByteReader(body, file);
  const format = from.varint();
  if (format < OLDEST_FORMATS.backupChanges || format > FORMATS.backupChanges)
    throw new BadFile(file, `has format ${format}; use the release that wrote it`, 'failed-precondition');
  const clusterId = from.blob().toString();
  const written = fileOf({ afterTs: from.int64(), throughTs: from.int64() });
  if (written !== file) throw new BadFile(file, `has the contents of ${written}`);
  return { clusterId, decode: () => decodeChanges(from) };
}

/** A drop is stored without its `upTo`: it deletes all earlier versions of its keys. See `withPlainDrops`. */
export function encodeChanges(changes: readonly Change[]): Buffer {
  const to = new ByteWriter();
  for (const { version, key, value, deadline = NO_DEADLINE, dropped } of changes) {
    to.int64(version).blob(key);
    if (dropped !== undefined) {
      const { end, span } = dropped;
      to.byte(DROP).blob(end).blob(Buffer.from(span.start, 'latin1')).blob(Buffer.from(span.end, 'latin1'));
    } else if (value === undefined) to.byte(DELETION);
    else to.byte(PUT).blob(value).int64(deadline);
  }
  return to.finish();
}

export function decodeChanges(from: ByteReader): Change[] {
  const changes: Change[] = [];
  while (!from.isAtEnd) {
    const [version, key, kind] = [from.int64(), from.blob(), from.byte()];
    if (kind === DROP) {
      const end = from.blob();
      const span = { start: from.blob().toString('latin1'), end: from.blob().toString('latin1') };
      changes.push({ version, key, value: undefined, dropped: { start: key, end, span, upTo: version - 1n } });
      continue;
    }
    const [value, deadline] = kind === DELETION ? [undefined, NO_DEADLINE] : [from.blob(), from.int64()];
    changes.push({ version, key, value, deadline: deadline === NO_DEADLINE ? undefined : deadline });
  }
  return changes;
}

function checksumOf(body: Buffer): Buffer {
  return createHash('sha256').update(body).digest();
}
