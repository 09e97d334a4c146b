import { BlockWriter } from './block';
import { InstancePool } from './instance';
import { segmentTokens } from './segmenter';

const FOLDS = ['list', 'distinct', 'count', 'sort', 'sum', 'min', 'max'] as const;

/**
 * Method by which a table combines the values of each key. `list` keeps all values, and `distinct` keeps each value once. `sort` gives the
 * same sorted result as `count`, but skips merging duplicates of long keys. It is therefore faster if few keys repeat.
 */
export type Fold = (typeof FOLDS)[number];

/** Number of hash partitions, or the ascending boundaries of range partitions. A boundary is the first key of the next partition. */
export type Partitioning = number | readonly Uint8Array[];

/**
 * Rule for splitting text into words. `unicode` uses the word-like segments of `Intl.Segmenter`. `whitespace` splits at ASCII whitespace.
 */
export type WordRule = 'unicode' | 'whitespace';

const NO_BYTES = new Uint8Array(0);
const pool = new InstancePool();

/** Hash table in WebAssembly memory that groups pairs by key, and folds their values. */
export class Table {
  /** Number of pairs in all blocks that the table has returned. A pair with a repeat count is counted once. */
  drainedPairs = 0;
  private readonly kernel = pool.take();
  private clearedPairs = 0;
  private clearedDigest = 0n;
  private released = false;

  /**
   * @param seed decides the order of the slots. A table must not be filled from a table with the same seed, because linear probing is
   *   slow when keys arrive in slot order.
   */
  constructor(
    private readonly fold: Fold,
    private readonly seed: number,
  ) {
    this.kernel.call.startTable(FOLDS.indexOf(fold), seed);
  }

  /** Memory in use. The table has no limit of its own: the caller drains and clears a table that is too large. */
  get bytes(): number {
    return this.kernel.call.allocatedBytes();
  }

  /** Number of all pairs ever added. */
  get pairs(): number {
    return this.clearedPairs + this.kernel.call.addedPairs();
  }

  /** 64-bit hash of all pairs ever added. The order of the pairs does not matter. */
  get digest(): bigint {
    return BigInt.asUintN(64, this.clearedDigest + this.kernel.call.addedDigest());
  }

  addBlock(block: Uint8Array): void {
    this.kernel.write(block);
    this.kernel.call.addBlock();
  }

  /** Adds each line as a key with an empty value. Only LF ends a line, so a CR stays in the key. */
  addLines(text: Uint8Array): void {
    this.load(text, NO_BYTES);
    this.kernel.call.addLines();
  }

  /** Adds each word as a key with the given value. */
  addWords(text: Uint8Array, rule: WordRule, value: Uint8Array = NO_BYTES): void {
    const { kernel } = this;
    this.load(text, value);
    if (rule === 'unicode') {
      kernel.call.addUnicodeWords();
      if (kernel.call.outputSize() === 0) return;
      kernel.write(segmentTokens(kernel.read()));
    }
    kernel.call.addWhitespaceWords();
  }

  /**
   * Partitions the table, and returns a function that yields the blocks of one partition. The caller must read all partitions in ascending
   * order. Pairs with the same key are adjacent, unless the table's fold is `sort`. Each block is valid until the next is requested.
   */
  partitioned(partitioning: Partitioning): (partition: number) => Iterable<Buffer> {
    const { kernel } = this;
    const boundaries = new BlockWriter();
    if (typeof partitioning !== 'number') for (const key of partitioning) boundaries.add(key, '');
    kernel.write(boundaries.take());
    kernel.call.orderByPartition(partitionCount(partitioning));
    return (partition) => this.drain(partition);
  }

  /** Returns blocks sorted by key and then by value, in byte order. Each block is valid until the next is requested. */
  *sorted(): Generator<Buffer> {
    this.kernel.call.orderByKey();
    yield* this.drain(0);
  }

  clear(): void {
    this.clearedPairs = this.pairs;
    this.clearedDigest = this.digest;
    this.kernel.call.startTable(FOLDS.indexOf(this.fold), this.seed);
  }

  /** Releases the table's memory for reuse by the next table. */
  release(): void {
    if (!this.released) pool.giveBack(this.kernel);
    this.released = true;
  }

  private *drain(partition: number): Generator<Buffer> {
    for (let pairs; (pairs = this.kernel.call.drainBlock(partition)) > 0;) {
      this.drainedPairs += pairs;
      yield this.kernel.read();
    }
  }

  private load(text: Uint8Array, value: Uint8Array): void {
    this.kernel.write(value);
    this.kernel.call.useValue();
    this.kernel.write(text);
  }
}

export function partitionCount(partitioning: Partitioning): number {
  return typeof partitioning === 'number' ? partitioning : partitioning.length + 1;
}
