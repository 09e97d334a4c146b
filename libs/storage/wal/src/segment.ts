import { crc32, type Disk, type DiskFile, FORMATS, SynodError } from '@synod/runtime';

/**
 * Size of a segment header, in bytes. The layout of the header is the same in every format, so that any release can recognize a log:
 *
 * | at | size | content |
 * | --- | --- | --- |
 * | 0 | 8 | magic |
 * | 8 | 4 | CRC-32 of everything after this field |
 * | 12 | 2 | format of the data after the header |
 * | 14 | 6 | number of this segment |
 * | 20 | 6 | number of the oldest segment that a replay needs; this number is valid only in the newest segment |
 * | 26 | 6 | sequence number of the first batch |
 * | 32 | 32 | release that wrote the segment, for error messages; zero-padded |
 */
export const SEGMENT_HEADER_BYTES = 64;
const MAGIC = Buffer.from('SYNODWAL');
export const SEGMENT_FORMAT = FORMATS.logSegment;

export interface SegmentHeader {
  readonly format: number;
  readonly number: number;
  readonly oldest: number;
  readonly firstSequence: number;
  readonly release: string;
}

export function segmentName(folder: string, number: number): string {
  return `${folder}/${String(number).padStart(12, '0')}.wal`;
}

/** Returns the numbers of all log segments in a folder, in ascending order. Ignores other files. */
export async function segmentNumbers(disk: Disk, folder: string): Promise<number[]> {
  const names = await disk.list(folder);
  return names.filter((name) => /^\d{12}\.wal$/.test(name)).map((name) => Number.parseInt(name, 10));
}

function encodeSegmentHeader({ format, number, oldest, firstSequence, release }: SegmentHeader): Buffer {
  const bytes = Buffer.alloc(SEGMENT_HEADER_BYTES);
  bytes.set(MAGIC, 0);
  bytes.writeUInt16BE(format, 12);
  bytes.writeUIntBE(number, 14, 6);
  bytes.writeUIntBE(oldest, 20, 6);
  bytes.writeUIntBE(firstSequence, 26, 6);
  bytes.write(release, 32, 'latin1');
  bytes.writeUInt32BE(crc32(bytes.subarray(12)), 8);
  return bytes;
}

/** Decodes a segment header. Returns undefined if the bytes are not a valid header. */
export function parseSegmentHeader(bytes: Buffer): SegmentHeader | undefined {
  if (bytes.length < SEGMENT_HEADER_BYTES || bytes.compare(MAGIC, 0, 8, 0, 8) !== 0) return undefined;
  if (bytes.readUInt32BE(8) !== crc32(bytes.subarray(12, SEGMENT_HEADER_BYTES))) return undefined;
  return {
    format: bytes.readUInt16BE(12),
    number: bytes.readUIntBE(14, 6),
    oldest: bytes.readUIntBE(20, 6),
    firstSequence: bytes.readUIntBE(26, 6),
    release: bytes.toString('latin1', 32, SEGMENT_HEADER_BYTES).replace(/\0+$/, ''),
  };
}

/** Temporary file name used while creating a segment. Replay ignores a leftover file, and the next segment overwrites it. */
const DRAFT = 'draft';

/**
 * Creates or replaces a log segment atomically, even across a crash.
 * @param batch first batch of the segment; may be empty
 * @returns the file, opened for synchronous writes (no `sync` needed)
 */
export async function createSegment(
  disk: Disk,
  folder: string,
  header: SegmentHeader,
  batch: Buffer = Buffer.alloc(0),
): Promise<DiskFile> {
  const draft = `${folder}/${DRAFT}`;
  const file = await disk.open(draft, { create: true, durable: true });
  await file.truncate(0);
  await file.write(0, Buffer.concat([encodeSegmentHeader(header), batch]));
  await disk.rename(draft, segmentName(folder, header.number));
  await disk.syncDirectory(folder);
  return file;
}

/** Returns the error for a corrupt log. The node must not start, because the damaged records may contain Paxos promises and votes. */
export function corruptionError(file: string, offset: number, what: string): SynodError {
  return new SynodError(
    'corrupt',
    `write-ahead log: ${file} is corrupt at offset ${offset}: ${what}; restore this node's data folder, or replace the node`,
  );
}
