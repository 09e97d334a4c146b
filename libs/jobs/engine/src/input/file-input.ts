import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import type { FileSystem, Source } from '@synod/files';
import { type ByteRange, type RecordChunk, recordChunks, RecordTooLongError, type Separators } from '@synod/mapreduce';
import { fileFormat } from '../settings/file-formats';
import type { JobSettings } from '../settings/settings';
import { badInput, badPath, PATH_ERRORS } from '../tasks/failure';
import type { FileRange } from '../tasks/orders';
import { type Block, BLOCK_BYTES, Document, RECORD_BYTES_MAX } from './block';
import { CsvScanner } from './csv';
import { byteOrderMarkSize, takePreamble } from './preamble';
import { type LastRecordEnd, streamRecords } from './stream-records';

const GZIP_MAGIC = Buffer.of(0x1f, 0x8b, 0x08);
/** Codes of the errors for corrupt gzip data. */
const GZIP_ERRORS = ['Z_DATA_ERROR', 'Z_BUF_ERROR'];

/** Reads the records that start in one range of a file. */
export class FileInput {
  private readonly document: Document;
  private readonly gzip: boolean;
  /** Position in the file after the last read. */
  private position: number;

  constructor(
    private readonly fileSystem: FileSystem,
    private readonly folder: Uint8Array,
    private readonly range: FileRange,
    private readonly separators: Separators,
    private readonly settings: JobSettings,
  ) {
    const name = Buffer.from(range.document);
    const { format, gzip } = fileFormat(name.toString(), settings);
    this.document = new Document(name, format);
    this.gzip = gzip;
    this.position = range.start;
  }

  /** Number of bytes of the range that were read so far, before decompression. */
  get bytesRead(): number {
    return Math.min(this.position, this.range.end) - this.range.start;
  }

  async *blocks(): AsyncGenerator<Block> {
    const { document, range } = this;
    let file: Source | undefined;
    try {
      file = await this.fileSystem.open(Buffer.concat([this.folder, range.document]), range.stamp);
      this.checkUnchanged(file);
      if (document.format === 'csv' && range.start > 0) await this.readHeader(file);
      for await (const chunk of this.chunks(file, range)) yield this.block(chunk);
      this.checkUnchanged(file);
    } catch (error) {
      throw this.classified(error);
    } finally {
      file?.close();
    }
  }

  private checkUnchanged(file: Source): void {
    const state = file.state();
    if (state === 'intact') return;
    if (state === 'grown-mid-line' && !this.gzip) {
      throw badInput(
        `${this.document.name} is growing, and its last line was incomplete when the job began; run the job again when the file ends in a newline`,
      );
    }
    throw badInput(`${this.document.name} changed while the job ran; run the job again`);
  }

  private async readHeader(file: Source): Promise<void> {
    for await (const first of this.chunks(file, { start: 0, end: this.range.start })) {
      takePreamble(this.block(first), this.settings);
      return;
    }
  }

  private block({ offset, bytes: { buffer, byteOffset, length } }: RecordChunk): Block {
    const bytes = Buffer.from(buffer, byteOffset, length);
    if (offset === 0 && !this.gzip && GZIP_MAGIC.equals(bytes.subarray(0, GZIP_MAGIC.length))) {
      throw badInput(`${this.document.name} holds gzip data; add .gz to its name`);
    }
    return { document: this.document, offset, bytes };
  }

  private chunks(file: Source, range: ByteRange): AsyncIterable<RecordChunk> {
    if (this.gzip) return streamRecords(gunzipped(this.pieces(file, range)), 0, this.framing(0));
    if (this.document.format === 'csv') {
      return streamRecords(this.pieces(file, range), range.start, this.framing(range.start));
    }
    const source = { read: (offset: number, into: Uint8Array) => this.read(file, offset, into, range.end) };
    return recordChunks(source, range, this.separators, { blockBytes: BLOCK_BYTES, recordBytesMax: RECORD_BYTES_MAX });
  }

  private framing(start: number): LastRecordEnd {
    if (this.document.format !== 'csv') return (piece) => piece.findLastIndex((byte) => this.separators[byte]) + 1;
    const scanner = new CsvScanner(this.settings.delimiter);
    let atStart = start === 0;
    return (piece) => {
      let last = 0;
      const from = atStart ? byteOrderMarkSize(piece) : 0;
      atStart = false;
      for (let end = scanner.rowEnd(piece, from); end >= 0; end = scanner.rowEnd(piece, end)) last = end;
      return last;
    };
  }

  private async *pieces(file: Source, { start, end }: ByteRange): AsyncGenerator<Buffer> {
    for (let at = start; at < end;) {
      const piece = Buffer.allocUnsafe(Math.min(BLOCK_BYTES, end - at));
      const count = await this.read(file, at, piece, end);
      at += count;
      yield piece.subarray(0, count);
    }
  }

  private async read(file: Source, offset: number, into: Uint8Array, until: number): Promise<number> {
    const count = await file.read(offset, into, until);
    if (count === 0 && offset < this.range.end)
      throw badInput(`${this.document.name} became shorter while the job ran`);
    this.position = offset + count;
    return count;
  }

  private classified(error: unknown): unknown {
    const { code = '', message } = error as NodeJS.ErrnoException;
    if (PATH_ERRORS.includes(code)) return badPath(`cannot read ${this.document.name}: ${message}`);
    if (!(error instanceof RecordTooLongError) && !GZIP_ERRORS.includes(code)) return error;
    return badInput(`cannot read ${this.document.name}${code.startsWith('Z_') ? ' as gzip' : ''}: ${message}`);
  }
}

function gunzipped(pieces: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  const source = Readable.from(pieces, { objectMode: false });
  // The reader of the result receives the errors of both streams, so the callback has nothing to do.
  return pipeline(source, createGunzip({ chunkSize: BLOCK_BYTES }), () => undefined);
}
