import { crc32 } from '@synod/runtime';
import { recordBytes, writeRecord, type WalRecord } from './record';

/**
 * Size of a batch header, in bytes. A batch consists of a header and some records, and is written and synced as a whole. Layout of the
 * header, big-endian:
 *
 * | at | size | content |
 * | --- | --- | --- |
 * | 0 | 4 | magic |
 * | 4 | 4 | CRC-32 of the segment number, the offset of the batch, and all bytes after this field |
 * | 8 | 4 | size of the records |
 * | 12 | 6 | sequence number; grows by one with each batch, across segments |
 * | 18 | 6 | number of bytes in the segment that were synced before this batch was written |
 *
 * The checksum includes the position of the batch. A copy of the batch at another position is therefore invalid.
 */
export const BATCH_HEADER_BYTES = 24;
export const BATCH_MAGIC = Buffer.from('SBt1');

/** Position of a batch in the log. */
export interface Place {
  readonly segment: number;
  readonly offset: number;
}

export interface BatchHeader {
  readonly sequence: number;
  readonly syncedOffset: number;
}

export interface Batch extends BatchHeader {
  /** Encoded records of the batch, without the batch header. */
  readonly body: Buffer;
  /** Size of the batch header and the records, in bytes. */
  readonly size: number;
}

/** Maximum size of the buffer that a `BatchBuilder` keeps for the next batch, in bytes. A larger buffer is released. */
const KEPT_BYTES_MAX = 8 << 20;
const FIRST_BYTES = 64 << 10;

/** Builds a batch of records in a reusable buffer. Copies each record only once. */
export class BatchBuilder {
  private buffer = Buffer.allocUnsafe(FIRST_BYTES);
  private end = BATCH_HEADER_BYTES;

  get isEmpty(): boolean {
    return this.end === BATCH_HEADER_BYTES;
  }

  /** Size of the batch so far, including its header, in bytes. */
  get size(): number {
    return this.end;
  }

  get contentBytes(): number {
    return this.end - BATCH_HEADER_BYTES;
  }

  /**
   * Adds records to the batch.
   * @throws {SynodError} `invalid-argument` if a record does not fit the format; the batch stays the same
   */
  add(records: readonly WalRecord[]): void {
    let bytes = 0;
    for (const record of records) bytes += recordBytes(record);
    this.reserve(bytes);
    for (const record of records) this.end = writeRecord(record, this.buffer, this.end);
  }

  /** Writes the batch header and returns the whole batch. The returned bytes are valid until `reset` is called. */
  seal(place: Place, header: BatchHeader): Buffer {
    return sealed(this.buffer.subarray(0, this.end), place, header);
  }

  reset(): void {
    this.end = BATCH_HEADER_BYTES;
    if (this.buffer.length > KEPT_BYTES_MAX) this.buffer = Buffer.allocUnsafe(FIRST_BYTES);
  }

  private reserve(bytes: number): void {
    const needed = this.end + bytes;
    if (needed <= this.buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(needed, this.buffer.length * 2));
    larger.set(this.buffer.subarray(0, this.end));
    this.buffer = larger;
  }
}

/**
 * Encodes a batch to be written at the log position `place`.
 * @param body encoded records of the batch
 */
export function batchOf(body: Buffer, place: Place, header: BatchHeader): Buffer {
  return sealed(Buffer.concat([Buffer.alloc(BATCH_HEADER_BYTES), body]), place, header);
}

/** Returns the size of the whole batch, according to its header. Returns undefined if the bytes do not start with a batch header. */
export function claimedSize(header: Buffer): number | undefined {
  if (header.length < BATCH_HEADER_BYTES || header.compare(BATCH_MAGIC, 0, 4, 0, 4) !== 0) return undefined;
  return BATCH_HEADER_BYTES + header.readUInt32BE(8);
}

/**
 * Decodes a batch.
 * @param bytes exactly the bytes of one batch
 * @returns undefined if the batch is corrupt or was not written at `place`
 */
export function parseBatch(bytes: Buffer, place: Place): Batch | undefined {
  if (bytes.readUInt32BE(4) !== checksum(bytes, place)) return undefined;
  return {
    sequence: bytes.readUIntBE(12, 6),
    syncedOffset: bytes.readUIntBE(18, 6),
    body: bytes.subarray(BATCH_HEADER_BYTES),
    size: bytes.length,
  };
}

/**
 * Fills in the batch header in place, and returns the buffer.
 * @param bytes space for the header, followed by the encoded records
 */
function sealed(bytes: Buffer, place: Place, { sequence, syncedOffset }: BatchHeader): Buffer {
  bytes.set(BATCH_MAGIC, 0);
  bytes.writeUInt32BE(bytes.length - BATCH_HEADER_BYTES, 8);
  bytes.writeUIntBE(sequence, 12, 6);
  bytes.writeUIntBE(syncedOffset, 18, 6);
  bytes.writeUInt32BE(checksum(bytes, place), 4);
  return bytes;
}

function checksum(bytes: Buffer, { segment, offset }: Place): number {
  const place = Buffer.allocUnsafe(12);
  place.writeUIntBE(segment, 0, 6);
  place.writeUIntBE(offset, 6, 6);
  return crc32(bytes.subarray(8), crc32(place));
}
