import { HEADER_BYTES, SAME_KEY } from './block';
import { exactSum } from './exact-sum';
import type { Fold } from './table';

const NO_BYTES: Buffer = Buffer.alloc(0);

/** Cursor that visits keys one by one. It reads the blocks that a table or a merge produces. The values of a key are streamed, and can be read only once. */
export class Groups {
  /** Current key. The bytes stay valid after the cursor has moved on. */
  key = NO_BYTES;
  /** Numbers of keys and pairs that the cursor has read so far. With `sum`, `min` and `max`, each key counts as one pair. */
  keys = 0;
  pairs = 0;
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

  constructor(
    blocks: Iterable<Uint8Array>,
    private readonly fold: Fold,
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
          text = this.block.toString('utf8', this.valueStart, this.at);
          due = this.repeats;
        }
        const done = due === 0;
        if (!done) due--;
        return { done, value: done ? undefined : text } as IteratorResult<string>;
      },
      [Symbol.iterator]() {
        return this;
      },
    };
  }

  /** Returns the sum, minimum or maximum of the current key's values. For other folds, returns the number of values. */
  number(): number {
    const { fold, pairs } = this;
    if (fold !== 'sum' && fold !== 'min' && fold !== 'max') {
      while (this.nextValue());
      return this.pairs - pairs;
    }
    const numbers: number[] = [];
    while (this.nextValue()) numbers.push(this.block.readDoubleLE(this.valueStart));
    // The number of terms depends on rounding errors and spills.
    this.pairs = pairs + 1;
    if (numbers.length === 1) return numbers[0]!;
    return fold === 'min' || fold === 'max' ? numbers.reduce((a, b) => Math[fold](a, b)) : exactSum(numbers);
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
