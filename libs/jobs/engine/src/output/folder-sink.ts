import type * as Library from 'hyparquet-writer' with { 'resolution-mode': 'import' };
import type { FileSystem, Sink } from '@synod/files';
import type { Attempt } from '../attempt/attempt';
import { badPath, PATH_ERRORS } from '../attempt/failure';
import type { ResultSink } from '../attempt/result-sink';
import { encodeIndex, INDEX_SUFFIX, partitionSuffix } from '../manifest/attempt-index';
import { findsTypes } from '../manifest/found-columns';
import type { JobSettings, OutputFormat } from '../settings/settings';
import { type Column, tableWith } from '../settings/table';
import { pairRefusal } from './line-formats';
import { PartFile } from './part-file';
import { FoundTypes } from './table/found-types';
import { ParquetFile } from './table/parquet-file';
import { PartitionedRows } from './table/partitions';

const NO_KEY = Buffer.alloc(0);

/**
 * Output files of one attempt, as `attempt-index.ts` lists them. Users see them only after the master has moved them into the output
 * folder.
 */
export class FolderSink implements ResultSink {
  // Every attempt writes its own files from the start, so there are no checkpoints.
  readonly resumed = undefined;
  readonly due = false;
  readonly format: OutputFormat;
  readonly refusal: ResultSink['refusal'];
  /** Columns of the rows, if a query has announced them. */
  announced: readonly Column[] | undefined;
  /** Absent unless the values decide the types of the columns. */
  readonly foundTypes: FoundTypes | undefined;
  private readonly sink: Sink;
  /** Writer of the attempt's own file. It is created late, because its header may need the announced columns. */
  private writer: PartFile | ParquetFile | undefined;
  private readonly partitioned: PartitionedRows | undefined;

  static async open(fileSystem: FileSystem, path: string, attempt: Attempt): Promise<FolderSink> {
    // The library loads on first use, because every executor and every user of the SDK would pay for it at the start.
    const parquet = attempt.settings.outputFormat === 'parquet' ? await import('hyparquet-writer') : undefined;
    return new FolderSink(fileSystem, path, attempt, parquet);
  }

  private constructor(
    private readonly fileSystem: FileSystem,
    private readonly path: string,
    private readonly attempt: Attempt,
    private readonly parquet: typeof Library | undefined,
  ) {
    const { settings, scratchPrefix } = attempt;
    this.format = settings.outputFormat;
    this.refusal = pairRefusal(settings);
    this.foundTypes = findsTypes(this.format, settings.outputTable) ? new FoundTypes() : undefined;
    this.sink = this.create('');
    this.partitioned = settings.outputTable?.partitionBy && new PartitionedRows(`${scratchPrefix}.partitions`);
  }

  add(key: Buffer, value: Buffer): void {
    if (this.partitioned === undefined) this.own().add(key, value);
    else this.partitioned.add(value);
  }

  /** Adds finished lines to a text file. */
  append(bytes: Uint8Array): void {
    (this.own() as PartFile).append(bytes);
  }

  async save(): Promise<void> {}

  async finish(): Promise<void> {
    await this.own().finish();
    const partitions = this.partitioned?.partitions;
    for (const index of partitions?.keys() ?? [])
      await this.withFile(partitionSuffix(index), (sink) => this.writePartition(index, sink));
    const found = this.foundTypes?.found;
    if (partitions === undefined && this.announced === undefined && found === undefined) return;
    await this.withFile(INDEX_SUFFIX, (sink) => {
      sink.write(encodeIndex({ partitions, columns: this.announced, found }));
      return sink.finish();
    });
  }

  async close(): Promise<void> {
    this.partitioned?.close();
    this.sink.close();
  }

  private own(): PartFile | ParquetFile {
    return (this.writer ??= this.writerTo(this.sink));
  }

  private writePartition(index: number, sink: Sink): Promise<void> {
    const writer = this.writerTo(sink);
    for (const row of this.partitioned!.rowsOf(index)) {
      writer.add(NO_KEY, row);
      this.attempt.progress.report();
    }
    return writer.finish();
  }

  private writerTo(sink: Sink): PartFile | ParquetFile {
    const { settings } = this.attempt;
    const outputTable = settings.outputTable && tableWith(settings.outputTable, this.announced);
    if (this.parquet !== undefined) return new ParquetFile(this.parquet, sink, outputTable!.columns!);
    return new PartFile(sink, { ...settings, outputTable } as JobSettings);
  }

  private async withFile(suffix: string, write: (sink: Sink) => Promise<void>): Promise<void> {
    const sink = this.create(suffix);
    try {
      await write(sink);
    } finally {
      sink.close();
    }
  }

  /** Creates a file, but never its parent folder. The folder may be missing because the job has ended, and an ended job must write nothing. */
  private create(suffix: string): Sink {
    try {
      return this.fileSystem.create(this.path + suffix, `${this.attempt.scratchPrefix}${suffix}.spool`);
    } catch (error) {
      const { code = '', message } = error as NodeJS.ErrnoException;
      if (!PATH_ERRORS.includes(code)) throw error;
      throw badPath(`cannot write the output: ${message}; choose a folder that every worker can write to`);
    }
  }
}
