import type { FileSystem } from '@synod/files';
import type { JobSettings, OutputFormat } from '../settings/settings';
import { type Column, type TableSettings, tableWith } from '../settings/table';
import type { Attempt } from '../attempt/attempt';
import { badInput } from '../attempt/failure';
import type { Order, OutputOrder } from '../attempt/orders';
import type { StorePort } from '../attempt/store-port';
import { DividingSink } from './dividing-sink';
import { FolderSink } from './folder-sink';
import type { FoundTypes } from './table/found-types';
import { CALL_RESULTS_MAX, type ResultSink, type StoreSink } from '../attempt/result-sink';

/**
 * Sentinel value of a checkpoint's cursor, meaning that the task has saved all its results. It cannot collide with a real cursor, which is
 * an input position or a base64 key.
 */
const FINISHED = '(finished)';

/** Final pairs of an attempt, on their way to a file or the store. Counts the pairs, and enforces the job's output limit. */
export class Results {
  private readonly bytesMax: number;

  constructor(
    private readonly sink: ResultSink,
    readonly attempt: Attempt,
  ) {
    this.bytesMax = (attempt.settings.limits.outputMb ?? Infinity) * 2 ** 20;
  }

  /** Format of the output file, or `store`. */
  get format(): OutputFormat | 'store' {
    return this.sink.format;
  }

  /** Layout of the output file; undefined if the output takes pairs. */
  get table(): TableSettings | undefined {
    const { outputTable } = this.attempt.settings;
    return this.format === 'store' || outputTable === undefined ? undefined : tableWith(outputTable, this.announced);
  }

  /** Columns that a query has announced for the rows of a folder. */
  get announced(): readonly Column[] | undefined {
    return this.sink instanceof FolderSink ? this.sink.announced : undefined;
  }

  /** Observer of the rows of a folder whose values decide the types of its columns. */
  get foundTypes(): FoundTypes | undefined {
    return this.sink instanceof FolderSink ? this.sink.foundTypes : undefined;
  }

  /** Collection that takes the results; undefined for any other output. */
  get collection(): JobSettings['outputCollection'] {
    return this.attempt.settings.outputCollection;
  }

  /** True if the output is a text file, and therefore accepts `addLines`. */
  get takesLines(): boolean {
    return this.sink instanceof FolderSink && this.format === 'text';
  }

  /** Cursor of the last checkpoint that an earlier attempt of the task saved. */
  get resumeAfter(): string | undefined {
    return this.sink.resumed?.cursor;
  }

  /** True if the caller must call `save` before the next record or key. */
  get due(): boolean {
    return this.sink.due;
  }

  /** Names the columns of a folder's rows, before the first row. They reach the manifest. */
  announce(columns: readonly Column[]): void {
    if (this.sink instanceof FolderSink) this.sink.announced = columns;
  }

  /** Reports whether the results of one call would have to be written in several transactions. */
  exceedsTransaction(pairs: number, bytes: number): boolean {
    if (this.format !== 'store') return false;
    return pairs > (this.sink.callPairsMax ?? CALL_RESULTS_MAX.pairs) || bytes > CALL_RESULTS_MAX.bytes;
  }

  /** Returns the reason why the output cannot hold a pair, or undefined. */
  refusal(key: Buffer, value: Buffer): string | undefined {
    return this.sink.refusal(key, value);
  }

  add(key: Buffer, value: Buffer): void {
    this.count(1, key.length + value.length + '\t\n'.length);
    this.sink.add(key, value);
  }

  /** Adds finished lines of text. The output must be a text file. */
  addLines(bytes: Uint8Array, lines: number): void {
    if (!(this.sink instanceof FolderSink) || this.format !== 'text')
      throw badInput('this program writes only text files');
    this.count(lines, bytes.length);
    this.sink.append(bytes);
  }

  /** Saves a checkpoint. The pairs added so far must be exactly the results of the input up to the cursor. */
  save(cursor: string): Promise<void> {
    return this.attempt.progress.during(this.sink.save(this.attempt.checkpoint(cursor)));
  }

  /** Fails the job if results of the given size exceed the output limit. */
  checkSize(bytes: number): void {
    if (bytes <= this.bytesMax) return;
    throw badInput(
      `a task wrote more than ${this.attempt.settings.limits.outputMb} MB of results; raise limits.outputMb`,
    );
  }

  private count(lines: number, bytes: number): void {
    const { counters } = this.attempt;
    counters['output-lines'] += lines;
    counters['output-bytes'] += bytes;
    this.checkSize(counters['output-bytes']);
  }
}

function dividing(sink: ResultSink | StoreSink, attempt: Attempt): ResultSink {
  return 'isFull' in sink ? new DividingSink(sink, attempt) : sink;
}

/** Opens an attempt's output, lets `produce` fill it, and makes it durable. Skips `produce` if an earlier attempt saved all results. */
export async function writeResults(
  order: Order,
  output: OutputOrder,
  {
    attempt,
    store,
    fileSystem,
  }: { readonly attempt: Attempt; readonly store: StorePort; readonly fileSystem: FileSystem },
  produce: (results: Results) => Promise<void>,
): Promise<void> {
  const sink: ResultSink =
    output.kind === 'file'
      ? await FolderSink.open(fileSystem, output.path, attempt)
      : dividing(await attempt.progress.during(store.openSink(order, output)), attempt);
  try {
    if (sink.resumed !== undefined) attempt.resume(sink.resumed);
    if (sink.resumed?.cursor !== FINISHED) {
      await produce(new Results(sink, attempt));
      await attempt.progress.during(sink.finish(attempt.checkpoint(FINISHED)));
    }
    if (sink.leftAlone !== undefined) attempt.leaveAlone(sink.leftAlone, order.kind);
  } finally {
    await sink.close();
  }
}
