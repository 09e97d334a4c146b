import { type RecordChunk, RecordTooLongError } from '@synod/mapreduce';
import { BLOCK_BYTES, RECORD_BYTES_MAX } from './block';

/** Returns the position after the last complete record, or 0 if there is none. The bytes begin with a record. */
export type LastRecordEnd = (bytes: Buffer) => number;

/**
 * Yields the records of a stream in chunks of whole records. A chunk is valid until the next is requested, and the stream may reuse its
 * pieces in the same way.
 * @param offset position of the stream in its document; a record must start there
 */
export async function* streamRecords(
  stream: AsyncIterable<Buffer> | Iterable<Buffer>,
  offset: number,
  lastRecordEnd: LastRecordEnd,
): AsyncGenerator<RecordChunk> {
  let held = Buffer.alloc(0);
  let heldBytes = 0;
  /** Size from which to search again. It doubles, so that a giant record is searched in linear time. */
  let due = 0;
  for await (const piece of stream) {
    const needed = heldBytes + piece.length;
    if (needed > held.length) {
      const larger = Buffer.allocUnsafe(Math.max(needed, Math.min(2 * needed, RECORD_BYTES_MAX + BLOCK_BYTES)));
      held.copy(larger, 0, 0, heldBytes);
      held = larger;
    }
    heldBytes += piece.copy(held, heldBytes);
    if (heldBytes < Math.min(due, RECORD_BYTES_MAX)) continue;
    const end = lastRecordEnd(held.subarray(0, heldBytes));
    if (end > 0) yield { offset, bytes: held.subarray(0, end) };
    offset += end;
    held.copyWithin(0, end, heldBytes);
    heldBytes -= end;
    due = 2 * heldBytes;
    if (heldBytes >= RECORD_BYTES_MAX) throw new RecordTooLongError(offset, RECORD_BYTES_MAX);
  }
  if (heldBytes > 0) yield { offset, bytes: held.subarray(0, heldBytes) };
}

/** Cuts a stream into pieces of a fixed size. `mapBatch` then always sees the same batches, regardless of the timing of decompression. */
export async function* equalPieces(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const bytes of stream) {
    rest = rest.length === 0 ? bytes : Buffer.concat([rest, bytes]);
    for (; rest.length >= BLOCK_BYTES; rest = rest.subarray(BLOCK_BYTES)) yield rest.subarray(0, BLOCK_BYTES);
  }
  yield rest;
}
