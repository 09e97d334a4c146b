import { firstSeparator, lastSeparator, type Separators } from './separators';

/** Document whose bytes can be read at any offset. */
export interface ByteSource {
  /**
   * Reads from the document at `offset` into a buffer.
   * @returns the number of bytes read; 0 only at the end of the document
   */
  read(offset: number, into: Uint8Array): Promise<number>;
}

/** Range of bytes in a document. `end` is not included. */
export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

/** One or more complete records with their separators. The last record of a document may have no separator. */
export interface RecordChunk {
  /** Offset of the chunk's first byte in the document. */
  readonly offset: number;
  /** Bytes of the records. They are valid only until the next chunk is read, because the buffer is reused. */
  readonly bytes: Uint8Array;
}

export interface RecordLimits {
  /** Number of bytes per read from the document. */
  readonly blockBytes: number;
  /** Maximum size of a record in bytes. A complete record must fit in memory. */
  readonly recordBytesMax: number;
}

/** Error for a record that exceeds the size limit. The message contains the position of the record. */
export class RecordTooLongError extends Error {
  constructor(offset: number, limit: number) {
    super(`the record at byte ${offset} is longer than ${limit} bytes`);
    this.name = 'RecordTooLongError';
  }
}

/**
 * Yields the records that start within a byte range, in chunks of whole records. Skips a partial first record, and reads past the range to
 * finish the last one.
 */
export async function* recordChunks(
  source: ByteSource,
  range: ByteRange,
  table: Separators,
  limits: RecordLimits,
): AsyncGenerator<RecordChunk> {
  if (range.end <= range.start) return;
  let buffer = new Uint8Array(Math.min(limits.blockBytes, range.end - range.start + READ_PAST_BYTES));
  let skipping = range.start > 0;
  /** Position of the buffer's first byte in the document. */
  let base = skipping ? range.start - 1 : 0;
  let filled = 0;
  for (;;) {
    const count = await source.read(base + filled, buffer.subarray(filled));
    filled += count;
    let from = 0;
    if (skipping) {
      from = firstSeparator(buffer, 0, filled, table) + 1;
      if (from === 0) {
        // A range in the middle of a giant record has no record of its own.
        if (count === 0 || base + filled >= range.end) return;
        base += filled;
        filled = 0;
        continue;
      }
      skipping = false;
      if (base + from >= range.end) return;
    }
    const closing = firstSeparator(buffer, Math.max(from, range.end - 1 - base), filled, table);
    if (closing >= 0 || count === 0) {
      const end = closing >= 0 ? closing + 1 : filled;
      if (end > from) yield { offset: base + from, bytes: buffer.subarray(from, end) };
      return;
    }
    const cut = lastSeparator(buffer, from, filled, table) + 1;
    if (cut > from) {
      yield { offset: base + from, bytes: buffer.subarray(from, cut) };
      from = cut;
    }
    buffer.copyWithin(0, from, filled);
    base += from;
    filled -= from;
    if (filled === buffer.length) buffer = grown(buffer, base, limits);
  }
}

/** Extra bytes to read past the end of a range, because its last record may cross the boundary. */
const READ_PAST_BYTES = 4096;

function grown(buffer: Uint8Array, offset: number, limits: RecordLimits): Uint8Array<ArrayBuffer> {
  if (buffer.length >= limits.recordBytesMax) throw new RecordTooLongError(offset, limits.recordBytesMax);
  const larger = new Uint8Array(Math.min(buffer.length * 2, limits.recordBytesMax));
  larger.set(buffer);
  return larger;
}
