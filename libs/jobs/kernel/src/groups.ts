import { BIGINT_BOUND, HEADER_BYTES, NO_REMAINDER, SAME_KEY } from './block';
import { exactTotal } from './exact-sum';
import type { Fold } from './table';

const NO_BYTES: Buffer = Buffer.alloc(0);

/** Cursor that visits keys one by one. It reads the blocks that a table or a merge produces. The values of a key are streamed, and can be read only once. */
export class Groups {
  /** Current key. The bytes stay valid after the cursor has moved on. */
  key = NO_BYTES;
  /** Numbers of keys and pairs that the cursor has read so far. With `sum`, `min` and `max`, each key counts as one pair. */
  keys = 0;
  pairs = 0;
  /** True if the last result of `number` is a sum that includes a bigint, or a minimum or maximum that was one. */
  cameFromBigint = false;
  /** Error from reading a block. Every later read throws the error again, so a reduce function cannot hide it with `catch`. */
  failure: Error | undefined;

  private readonly blocks: Iterator<Uint8Array>;
  private block = NO_BYTES;
  /** Offset of the first unread pair in the block. */
  private at = 0;
  /**
   * True if the next pair belongs to the current key but has no `SAME_KEY` marker. This applies to a key's first pair, and to the first
   * pair of a block that continues the key.
   */
  private continues = false;
  private valueStart = 0;
  private repeats = 0;

  /** @param progress callback for each value that `texts` or `values` yields, so that the reader of a huge group does not look stuck */
  constructor(
    blocks: Iterable<Uint8Array>,
    private readonly fold: Fold,
    private readonly progress?: () => void,
  ) {
    this.blocks = blocks[Symbol.iterator]();
  }

  get keyText(): string {
    return this.key.toString();
  }

  /** Moves to the next key, and skips any unread values. Returns false after the last key. */
  nextKey(): boolean {
    while (this.nextValue());
    if (this.at === this.block.length) return false;
    this.key = this.unreadKey();
    this.continues = true;
    this.keys++;
    return true;
  }

  /** Returns the values of the current key in byte order. The iterator ends when the cursor leaves the key. */
  texts(): IterableIterator<string> {
    const { keys } = this;
    let text = '';
    let due = 0;
    // A generator would be several times slower for a value with many repeats.
    return {
      next: () => {
        if (due === 0 && keys === this.keys && this.nextValue()) {
          // The default is UTF-8, and spares the lookup of an encoding.
          text = this.block.toString(undefined, this.valueStart, this.at);
          due = this.repeats;
        }
        const done = due === 0;
        if (!done) {
          due--;
          this.progress?.();
        }
        return { done, value: done ? undefined : text } as IteratorResult<string>;
      },
      [Symbol.iterator]() {
        return this;
      },
    };
  }

  /**
   * Returns the sum, minimum or maximum of the current key's values. For other folds, returns the number of values. An integer beyond
   * ±(2^53 - 1) is a bigint, unless it is far beyond the range of the bigints that a block can hold.
   */
  number(): number | bigint {
    const { fold, pairs } = this;
    if (fold !== 'sum' && fold !== 'min' && fold !== 'max') {
      while (this.nextValue());
      return this.pairs - pairs;
    }
    const terms: number[] = [];
    const sign = fold === 'min' ? -1 : 1;
    this.cameFromBigint = false;
    while (this.nextValue()) {
      const { block, valueStart } = this;
      const number = block.readDoubleLE(valueStart);
      const isBigint = this.at - valueStart > 8;
      const remainder = isBigint ? block.readUInt32LE(valueStart + 8) - NO_REMAINDER : 0;
      const isTerm = fold === 'sum' || terms.length === 0;
      const gain = isTerm ? 0 : sign * (number - terms[0]! || remainder - terms[1]!);
      if (isTerm) terms.push(number, remainder);
      else if (gain > 0) terms.splice(0, 2, number, remainder);
      if (gain >= 0) this.cameFromBigint = isBigint || (gain === 0 && this.cameFromBigint);
    }
    // The number of terms depends on rounding errors and spills.
    this.pairs = pairs + 1;
    return exactTotal(terms, fold === 'sum' ? BIGINT_BOUND * 2 ** 40 : BIGINT_BOUND);
  }

  /** Yields the values of the current key in byte order, as bytes. */
  *values(): Generator<Buffer> {
    while (this.nextValue()) {
      for (let due = this.repeats; due > 0; due--) {
        this.progress?.();
        yield this.block.subarray(this.valueStart, this.at);
      }
    }
  }

  private nextValue(): boolean {
    const { block, valueStart, at } = this;
    const dropsRepeats = this.fold === 'distinct' && !this.continues;
    do {
      if (!this.nextPair()) return false;
      // Several runs of a merge can contain the same pair.
    } while (dropsRepeats && block.compare(this.block, this.valueStart, this.at, valueStart, at) === 0);
    this.pairs += this.repeats;
    return true;
  }

  /** Reads the next pair if it belongs to the current key. */
  private nextPair(): boolean {
    if (this.at === this.block.length && !this.nextBlock()) return false;
    const { block, at } = this;
    const keySize = block.readInt32LE(at);
    if (keySize !== SAME_KEY && !this.continues) return false;
    this.continues = false;
    this.valueStart = at + HEADER_BYTES + (keySize === SAME_KEY ? 0 : keySize);
    this.at = this.valueStart + block.readInt32LE(at + 4);
    this.repeats = block.readUInt32LE(at + 8);
    return true;
  }

  private nextBlock(): boolean {
    if (this.failure !== undefined) throw this.failure;
    try {
      const next = this.blocks.next();
      if (next.done === true) return false;
      this.block = Buffer.from(next.value);
    } catch (error) {
      throw (this.failure = error as Error);
    }
    this.at = 0;
    this.continues = this.keys > 0 && this.unreadKey().equals(this.key);
    return true;
  }

  private unreadKey(): Buffer {
    const start = this.at + HEADER_BYTES;
    return this.block.subarray(start, start + this.block.readInt32LE(this.at));
  }
}
