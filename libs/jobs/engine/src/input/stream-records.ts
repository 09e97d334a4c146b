import { type RecordChunk, RecordTooLongError } from '@synod/mapreduce';
import { BLOCK_BYTES, RECORD_BYTES_MAX } from './block';

/**
 * Returns the position after the last record that ends in a chunk of a stream, or 0 if no record ends there. Chunks must be passed in
 * order.
 */
export type LastRecordEnd = (piece: Buffer) => number;

/**
 * Yields the records of a stream in chunks of whole records.
 * @param offset position of the stream in its document; a record must start there
 */
export async function* streamRecords(
  stream: AsyncIterable<Buffer> | Iterable<Buffer>,
  offset: number,
  lastRecordEnd: LastRecordEnd,
): AsyncGenerator<RecordChunk> {
  let unfinished: Buffer[] = [];
  let unfinishedBytes = 0;
  for await (const piece of equalPieces(stream)) {
    const end = lastRecordEnd(piece);
    if (end > 0) {
      yield { offset, bytes: Buffer.concat([...unfinished, piece.subarray(0, end)]) };
      offset += unfinishedBytes + end;
      unfinished = [];
      unfinishedBytes = 0;
    }
    unfinished.push(piece.subarray(end));
    unfinishedBytes += piece.length - end;
    if (unfinishedBytes >= RECORD_BYTES_MAX) throw new RecordTooLongError(offset, RECORD_BYTES_MAX);
  }
  if (unfinishedBytes > 0) yield { offset, bytes: Buffer.concat(unfinished) };
}

/** Cuts a stream into chunks of a fixed size. `mapBatch` then always sees the same batches, regardless of the timing of decompression. */
async function* equalPieces(stream: AsyncIterable<Buffer> | Iterable<Buffer>): AsyncGenerator<Buffer> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const bytes of stream) {
    rest = rest.length === 0 ? bytes : Buffer.concat([rest, bytes]);
    for (; rest.length >= BLOCK_BYTES; rest = rest.subarray(BLOCK_BYTES)) yield rest.subarray(0, BLOCK_BYTES);
  }
  yield rest;
}
