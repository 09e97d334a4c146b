import { BlockWriter, type Fold, Table, type WordRule } from '@synod/kernel';
import { firstSeparator, LINE_SEPARATORS, type Separators, WORD_SEPARATORS } from '@synod/mapreduce';
import { RunFile } from './run-file';

/** Amount of input for one call of the kernel. The memory limit is checked between calls. */
export const BATCH_BYTES = 64 * 1024;
const MEMORY_BYTES = 128 * 1024 * 1024;

export interface SpillOptions {
  readonly fold: Fold;
  /** Path prefix of the temporary file. */
  readonly scratchPrefix: string;
  /** Memory size at which the table spills to disk, in bytes. */
  readonly memoryBytes?: number | undefined;
  /** Callback for each batch of work, so that a long task does not look stuck. */
  readonly progress?: (() => void) | undefined;
}

/**
 * Hash table of the WebAssembly kernel that spills to disk at a memory limit. All spills go into one temporary file, so a task cannot run
 * out of file descriptors.
 */
export abstract class SpillingTable<Options extends SpillOptions> {
  /** Destination for emitted pairs. Adding a pair does no I/O and runs no user code. */
  readonly pairs = new BlockWriter();
  protected readonly table: Table;
  private readonly memoryBytes: number;
  private committedBytes = 0;
  private file: RunFile | undefined;

  protected constructor(
    protected readonly options: Options,
    seed: number,
  ) {
    this.table = new Table(options.fold, seed);
    this.memoryBytes = options.memoryBytes ?? MEMORY_BYTES;
  }

  /** Commits the pairs added since the last commit, so that a rollback no longer drops them. May spill to disk. */
  commit(): void {
    if (this.pairs.size >= Math.min(BATCH_BYTES, this.memoryBytes)) this.addBlock(this.pairs.take());
    this.committedBytes = this.pairs.size;
  }

  /** Drops the pairs that were added since the last commit. */
  rollback(): void {
    this.pairs.size = this.committedBytes;
  }

  addBlock(block: Uint8Array): void {
    this.table.addBlock(block);
    this.endBatch();
  }

  /** Adds each word of a text as a key with the given value. */
  addWords(text: Uint8Array, rule: WordRule, value?: Uint8Array): void {
    this.inBatches(text, WORD_SEPARATORS, (batch) => this.table.addWords(batch, rule, value));
  }

  /** Adds each line of a text as a key. */
  addLines(text: Uint8Array): void {
    this.inBatches(text, LINE_SEPARATORS, (batch) => this.table.addLines(batch));
  }

  /** Removes the temporary file, and releases the table's memory for reuse by the next task. */
  release(): void {
    this.table.release();
    this.file?.remove();
    this.file = undefined;
  }

  protected get spillFile(): RunFile {
    return (this.file ??= new RunFile(`${this.options.scratchPrefix}.spills`));
  }

  /** Appends the content of the table to `spillFile`. */
  protected abstract spill(): void;

  private inBatches(text: Uint8Array, separators: Separators, add: (batch: Uint8Array) => void): void {
    for (let start = 0; start < text.length;) {
      const separator = firstSeparator(text, start + BATCH_BYTES, text.length, separators);
      const end = separator < 0 ? text.length : separator + 1;
      add(text.subarray(start, end));
      this.endBatch();
      start = end;
    }
  }

  private endBatch(): void {
    this.options.progress?.();
    if (this.table.bytes < this.memoryBytes) return;
    this.spill();
    this.spillFile.flush();
    this.table.clear();
  }
}
