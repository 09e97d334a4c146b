import type { Source } from '@synod/files';
import { type ByteRange, type RecordChunk, recordChunks, type Separators } from '@synod/mapreduce';
import { namedFormat } from '../settings/reading';
import { badInput } from '../attempt/failure';
import { BLOCK_BYTES, RECORD_BYTES_MAX } from './block';
import { type Compression, decompressed, namedCompression } from './compression';
import { lastRowEnd } from './csv';
import { refuseWideText, transcoderFor } from './encodings';
import type { PlacedReading } from './file-reading';
import { JsonFlattener } from './json-values';
import { type Layout, layoutOf, returnsToNewlines } from './layout';
import { Lookahead } from './lookahead';
import { signatureOf } from './signatures';
import { equalPieces, streamRecords } from './stream-records';

/** Number of bytes from which the encoding and the layout of a file are detected. */
const HEAD_BYTES = 64 * 1024;

/**
 * Open input file. The same steps run in the planner, which refuses a file before the job starts, and in each task:
 *
 *   bytes ─► signature ─► decompression ─► encoding ─► UTF-8 text ─► layout ─► chunks of whole records
 */
export class OpenedFile {
  readonly name: string;
  /** Position in the file after the last read. */
  position = 0;
  compression: Compression | undefined;
  private isTranscoded = false;
  /** First bytes of the file. They are read once, because a second read would be a second request to object storage. */
  private head: Buffer = Buffer.alloc(0);
  private text: Lookahead | undefined;

  constructor(
    readonly source: Source,
    readonly rawName: Buffer,
    readonly reading: PlacedReading,
  ) {
    this.name = rawName.toString();
  }

  /**
   * Returns the layout of a text file, or `parquet`.
   * @param until offset up to which the caller expects to read on from the start of the file
   * @throws {AttemptError} if the file cannot be read without a guess
   */
  async inspect(until = 0): Promise<Layout | 'parquet'> {
    const { name, source, reading } = this;
    const format = namedFormat(name, reading);
    const head = Buffer.allocUnsafe(Math.min(HEAD_BYTES, source.size));
    const count = await source.read(0, head, format === 'parquet' ? head.length : Math.max(until, head.length));
    this.head = head.subarray(0, count);
    const signature = signatureOf(this.head);
    if (signature === 'encrypted Parquet' && reading.encoding !== 'utf-8')
      throw badInput(`${name} is encrypted Parquet, which is not read; decrypt it or leave it out`);
    if (signature === 'Parquet' && (reading.format === 'auto' || format === 'parquet')) return 'parquet';
    this.compression =
      signature === 'gzip' || signature === 'zstd'
        ? signature
        : signature === undefined
          ? namedCompression(name)
          : undefined;
    let text = (this.text = new Lookahead(this.unpacked()));
    const start = await text.peek(HEAD_BYTES);
    this.refuseBinary(this.compression === undefined ? signature : signatureOf(start));
    const convert = transcoderFor(name, start, reading);
    this.isTranscoded = convert !== undefined;
    if (convert !== undefined) text = this.text = new Lookahead(converted(text, convert));
    refuseWideText(name, await text.peek(HEAD_BYTES), reading);
    for (let size = HEAD_BYTES; size <= RECORD_BYTES_MAX; size *= 2) {
      const bytes = await text.peek(size);
      const layout = layoutOf(this.rawName, { name, bytes, complete: bytes.length < size }, reading);
      if (layout !== undefined) return layout;
    }
    throw badInput(`the first rows of ${name} are longer than ${RECORD_BYTES_MAX} bytes; is a quote not closed?`);
  }

  /** Reports whether a task can start in the middle of the file. Offsets in the text are then offsets in the file. */
  isDivisible({ shape }: Layout): boolean {
    return this.compression === undefined && !this.isTranscoded && shape === 'lines';
  }

  /** Returns the first bytes of the text, as UTF-8. */
  firstText(): Promise<Buffer> {
    return this.text!.peek(HEAD_BYTES);
  }

  /**
   * Yields the records that start in a range. A range of a table must start at a row. If the file is not divisible, all records belong to
   * the range that starts at 0.
   */
  async *chunks(layout: Layout, range: ByteRange, separators: Separators): AsyncGenerator<RecordChunk> {
    const { table } = layout.document;
    const lastRecordEnd = (bytes: Buffer): number =>
      table ? lastRowEnd(bytes, table.dialect) : bytes.findLastIndex((byte) => separators[byte]) + 1;
    if (!this.isDivisible(layout)) {
      if (range.start === 0) yield* streamRecords(equalPieces(this.wholeText(layout)), layout.start, lastRecordEnd);
    } else if (table !== undefined) {
      const start = Math.max(range.start, layout.start);
      if (start > layout.start) await this.checkRowStart(start);
      yield* streamRecords(
        this.pieces(start, range.end, Buffer.allocUnsafe(Math.min(BLOCK_BYTES, this.source.size))),
        start,
        lastRecordEnd,
      );
    } else {
      const read = async (offset: number, into: Uint8Array): Promise<number> => {
        const count = await this.read(offset, into, range.end);
        if (layout.returns) returnsToNewlines(into.subarray(0, count));
        return count;
      };
      const limits = { blockBytes: BLOCK_BYTES, recordBytesMax: RECORD_BYTES_MAX };
      for await (const chunk of recordChunks({ read }, range, separators, limits)) {
        yield chunk.offset === 0 ? { offset: layout.start, bytes: chunk.bytes.subarray(layout.start) } : chunk;
      }
    }
  }

  async close(): Promise<void> {
    try {
      await this.text?.close();
    } finally {
      this.source.close();
    }
  }

  private unpacked(): AsyncIterable<Buffer> {
    const pieces = this.pieces(0, this.source.size);
    return this.compression === undefined ? pieces : decompressed(this.name, this.compression, pieces);
  }

  /** Yields the text from its first record on, with one record on each line unless it is a table. */
  private async *wholeText({ start, shape, returns }: Layout): AsyncGenerator<Buffer> {
    const json = shape === 'lines' ? undefined : new JsonFlattener(this.name, shape, start);
    let skip = start;
    for await (const piece of this.text!) {
      const bytes = piece.subarray(skip);
      skip = Math.max(0, skip - piece.length);
      yield json?.convert(bytes) ?? (returns ? returnsToNewlines(bytes) : bytes);
    }
    json?.end();
  }

  /** @param reused buffer for all pieces; by default, each piece is a new buffer */
  private async *pieces(start: number, end: number, reused?: Buffer): AsyncGenerator<Buffer> {
    for (let at = start; at < end;) {
      const size = Math.min(at < this.head.length ? this.head.length - at : BLOCK_BYTES, end - at);
      const piece = reused?.subarray(0, size) ?? Buffer.allocUnsafe(size);
      const count = await this.read(at, piece, end);
      at += count;
      yield piece.subarray(0, count);
    }
  }

  private async read(offset: number, into: Uint8Array, until: number): Promise<number> {
    const { head, source } = this;
    const count = offset < head.length ? head.copy(into, 0, offset) : await source.read(offset, into, until);
    if (count === 0 && offset < until) throw badInput(`${this.name} became shorter while the job ran`);
    this.position = offset + count;
    return count;
  }

  /** Fails the job if its plan cuts a table as if it were text, as an old journal does, or a master that may not read the file. */
  private async checkRowStart(start: number): Promise<void> {
    const [before] = await this.source.slice(start - 1, start);
    if (before === 0x0a || before === 0x0d) return;
    throw badInput(`${this.name} was divided inside a row; run the job again`);
  }

  private refuseBinary(signature: string | undefined): void {
    if (signature === undefined || this.reading.encoding === 'utf-8') return;
    const packed = this.compression === undefined ? '' : ` inside ${this.compression}`;
    throw badInput(
      `${this.name} is ${signature}${packed}, not text; convert it or leave it out. To read its bytes as they are, set input.encoding (--encoding) to 'utf-8'`,
    );
  }
}

async function* converted(pieces: AsyncIterable<Buffer>, convert: (piece?: Buffer) => Buffer): AsyncGenerator<Buffer> {
  for await (const piece of pieces) yield convert(piece);
  yield convert();
}
