import type { FileSystem } from '@synod/files';
import { RecordTooLongError, type Separators } from '@synod/mapreduce';
import type { Reading } from '../settings/reading';
import { badInput, badPath, PATH_ERRORS } from '../tasks/failure';
import type { FileRange } from '../tasks/orders';
import type { Block } from './block';
import { OpenedFile } from './opened-file';
import { ParquetFile } from './parquet';

/** Reads the records that start in one range of a file. */
export class FileInput {
  /** Number of bytes of the range that were read so far, before decompression. */
  bytesRead = 0;
  /** Size of the text that was read so far, with its header, or of the Parquet columns. */
  inputBytes = 0;

  constructor(
    private readonly fileSystem: FileSystem,
    private readonly folder: Uint8Array,
    private readonly range: FileRange,
    private readonly separators: Separators,
    private readonly reading: Reading,
  ) {}

  async *blocks(): AsyncGenerator<Block> {
    const { range } = this;
    const name = Buffer.from(range.document);
    let file: OpenedFile | undefined;
    try {
      file = new OpenedFile(
        await this.fileSystem.open(Buffer.concat([this.folder, name]), range.stamp),
        name,
        this.reading,
      );
      checkUnchanged(file);
      const layout = await file.inspect(range.start === 0 ? range.end : 0);
      if (layout === 'parquet') yield* this.rowGroups(file);
      else {
        if (range.start === 0) this.inputBytes = layout.start;
        for await (const { offset, bytes } of file.chunks(layout, range, this.separators)) {
          this.bytesRead = Math.min(file.position, range.end) - range.start;
          this.inputBytes += bytes.length;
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

  private async *rowGroups({ source, rawName }: OpenedFile): AsyncGenerator<Block> {
    const { start, end } = this.range;
    const parquet = await ParquetFile.open(source, rawName, this.reading);
    for (const group of parquet.groups) {
      if (group.start < start || group.start >= end) continue;
      this.bytesRead = Math.min(group.end, end) - start;
      this.inputBytes += group.wantedBytes;
      yield await parquet.read(group);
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
