import type { FileSystem } from '@synod/files';
import { RecordTooLongError, type Separators } from '@synod/mapreduce';
import { badInput, badPath, PATH_ERRORS } from '../attempt/failure';
import type { FileRange } from '../attempt/orders';
import type { Manifests } from '../manifest/manifests';
import { type Block, sizeOf } from './block';
import { fileReading } from './file-reading';
import { OpenedFile } from './opened-file';
import { ParquetFile } from './parquet/file';
import type { FileReading } from './projection';
import type { Table } from './table';

/** Reads the records that start in one range of a file. */
export class FileInput {
  /** Number of bytes of the range that were read so far, before decompression. */
  bytesRead = 0;
  /** Size of the text that was read so far, with its header, or of the Parquet columns. */
  inputBytes = 0;
  /** Whether the text that was read so far ends the file. In a file that cannot be divided, it holds once all blocks are read. */
  endsFile = false;

  constructor(
    private readonly fileSystem: FileSystem,
    private readonly manifests: Manifests,
    private readonly folder: Uint8Array,
    private readonly range: FileRange,
    private readonly separators: Separators,
    private readonly reading: FileReading,
    /** Receiver of the table of a CSV file. Only the file's first range calls it. */
    private readonly detected?: (table: Table) => void,
  ) {}

  async *blocks(): AsyncGenerator<Block> {
    const { range } = this;
    const name = Buffer.from(range.document);
    let file: OpenedFile | undefined;
    try {
      const path = Buffer.concat([this.folder, name]);
      const reading = await fileReading(this.manifests, path, this.reading);
      file = new OpenedFile(await this.fileSystem.open(path, range.stamp), name, reading);
      checkUnchanged(file);
      const layout = await file.inspect(range.start === 0 ? range.end : 0);
      if (layout === 'parquet') yield* this.rowGroups(file);
      else {
        if (range.start === 0) this.inputBytes = layout.start;
        if (range.start === 0 && layout.document.table !== undefined) this.detected?.(layout.document.table);
        for await (const { offset, bytes } of file.chunks(layout, range, this.separators)) {
          this.bytesRead = Math.min(file.position, range.end) - range.start;
          this.inputBytes += bytes.length;
          this.endsFile = !file.isDivisible(layout) || offset + bytes.length >= file.source.size;
          yield { document: layout.document, offset, bytes: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length) };
        }
      }
      checkUnchanged(file);
    } catch (error) {
      throw classified(error, name.toString());
    } finally {
      await file?.close();
    }
  }

  private async *rowGroups({ source, rawName, reading }: OpenedFile): AsyncGenerator<Block> {
    const { start, end } = this.range;
    const parquet = await ParquetFile.open(source, rawName, reading);
    for (const group of parquet.groups) {
      if (group.start < start || group.start >= end) continue;
      this.inputBytes += group.wantedBytes;
      for await (const block of parquet.batches(group)) {
        const share = (block.offset + sizeOf(block) - group.firstRow) / group.rows;
        this.bytesRead = group.start - start + share * (Math.min(group.end, end) - group.start);
        yield block;
      }
    }
  }
}

function checkUnchanged({ source, name }: OpenedFile): void {
  const state = source.state();
  if (state === 'intact') return;
  throw badInput(
    state === 'grown-mid-line' && !/\.(gz|zstd?|parquet)$/i.test(name)
      ? `${name} is growing, and its last line was incomplete when the job began; run the job again when the file ends in a newline`
      : `${name} changed while the job ran; run the job again`,
  );
}

function classified(error: unknown, name: string): unknown {
  const { code = '', message } = error as NodeJS.ErrnoException;
  if (PATH_ERRORS.includes(code)) return badPath(`cannot read ${name}: ${message}`);
  return error instanceof RecordTooLongError ? badInput(`cannot read ${name}: ${message}`) : error;
}
