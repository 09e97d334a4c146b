import { compareBytes } from '@synod/runtime';
import {
  ALL_KEYS,
  type Bounds,
  compareKey,
  countBelow,
  type Cursor,
  NONE,
  recordEnd,
  recordOffsets,
  seekInBlock,
  type Span,
} from './record';
import type { Blocks, Table } from './table';

/** Largest amount that a cursor reads at a time. It begins with one block, and reads four times as much each time. */
const READ_BYTES_MAX = 256 << 10;
const NO_OFFSETS = new Int32Array(0);
const NO_BYTES = Buffer.alloc(0);

/** Sorted run: tables in key order that do not overlap. */
export class Run {
  /** Size of the records, in bytes. */
  readonly bytes: number;
  /** Estimated size of the records in older runs that this run's records replace or remove. */
  readonly shadowedBytes: number;
  /** Number of versions that contain the run. `TableFolder` counts. */
  holders = 0;
  /** Sizes of the records, and of the garbage that they cause, in the tables before each index. */
  private readonly sums = { data: [0], shadowed: [0] };

  /**
   * @param from first key that counts. A compaction has moved the records below this key to another run.
   * @param reads number of range reads that have entered the run, or a part of it. The readers count.
   */
  constructor(
    readonly tables: readonly Table[],
    readonly from: Uint8Array = ALL_KEYS.start,
    readonly reads: { count: number } = { count: 0 },
  ) {
    let [data, shadowed] = [0, 0];
    for (const { entry, shadows } of tables) {
      this.sums.data.push((data += entry.dataBytes));
      this.sums.shadowed.push((shadowed += shadows.totalBytes));
    }
    this.bytes = data - this.bytesBelow(from);
    this.shadowedBytes = shadowed - this.shadowedBelow(from);
  }

  get seeks(): number {
    return this.reads.count;
  }

  /** Returns the indexes of the tables that reach into a span: from `low` up to, but excluding, `high`. */
  overlap({ start, end }: Span): Blocks {
    const low = this.countBelow(start);
    if (end === undefined) return { low, high: this.tables.length };
    const edge = this.countBelow(end);
    const isInside = compareBytes(this.tables[edge]?.summary.firstKey ?? end, end) < 0;
    return { low, high: Math.max(low, isInside ? edge + 1 : edge) };
  }

  /** Returns the size of the tables that reach into a range. */
  overlapBytes(bounds: Bounds): number {
    const { low, high } = this.overlap(bounds);
    return (this.sums.data[high] as number) - (this.sums.data[low] as number);
  }

  /** Returns the run of the tables that reach into a range. */
  within(bounds: Bounds): Run {
    const { low, high } = this.overlap(bounds);
    return new Run(this.tables.slice(low, high), this.from, this.reads);
  }

  /** Returns the part of `shadowedBytes` that lies in a range. */
  shadowedIn(bounds: Bounds): number {
    return Math.max(0, this.shadowedBelow(bounds.end) - this.shadowedBelow(this.clip(bounds).start));
  }

  /** Returns the key that hides byte number `offset` of `shadowedBytes`. */
  shadowingKeyAt(offset: number): Buffer {
    const wanted = Math.floor(offset) + this.shadowedBelow(this.from);
    const index = this.sums.shadowed.findIndex((sum) => sum > wanted) - 1;
    return (this.tables[index] as Table).shadows.keyAt(wanted - (this.sums.shadowed[index] as number));
  }

  /** Returns the only table that may have a key. */
  tableWith(key: Uint8Array): Table | undefined {
    return this.from.length > 0 && compareBytes(key, this.from) < 0 ? undefined : this.tables[this.countBelow(key)];
  }

  /** Returns the run without its keys below `from`. */
  restFrom(from: Uint8Array): Run {
    return new Run(this.tables.slice(this.countBelow(from)), this.clip({ start: from }).start);
  }

  cursor(span: Span): Cursor {
    const clipped = this.clip(span);
    const chunks = new Chunks(this.tables, this.overlap(clipped), clipped);
    return clipped.reverse === true ? new BackwardCursor(chunks, clipped) : new ForwardCursor(chunks, clipped);
  }

  /** Returns the size of the records in a span, to the precision of a block. */
  bytesIn(bounds: Bounds): number {
    return Math.max(0, this.bytesBelow(bounds.end) - this.bytesBelow(this.clip(bounds).start));
  }

  private bytesBelow(key: Uint8Array): number {
    const index = this.countBelow(key);
    return (this.sums.data[index] as number) + (this.tables[index]?.bytesBelow(key) ?? 0);
  }

  private shadowedBelow(key: Uint8Array): number {
    const index = this.countBelow(key);
    return (this.sums.shadowed[index] as number) + (this.tables[index]?.shadows.bytesBelow(key) ?? 0);
  }

  private clip(span: Span): Span {
    return this.from.length > 0 && compareBytes(span.start, this.from) < 0 ? { ...span, start: this.from } : span;
  }

  /** Returns the number of tables that end below a key. */
  private countBelow(key: Uint8Array): number {
    let low = 0;
    for (let high = this.tables.length; low < high;) {
      const middle = (low + high) >> 1;
      const { summary, lastEntry } = this.tables[middle] as Table;
      if (compareKey(summary.index, lastEntry, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Returns the blocks at which a span begins: as many as fit into `bytesMax`, but at least one. */
export function firstBlocks(table: Table, among: Blocks & { readonly bytesMax: number }, { reverse }: Span): Blocks {
  const take = (count: number): Blocks =>
    reverse === true ? { low: among.high - count, high: among.high } : { low: among.low, high: among.low + count };
  let count = 1;
  while (count < among.high - among.low && table.bytesOf(take(count + 1)) <= among.bytesMax) count++;
  return take(count);
}

/** Reader of the blocks of a span, in the span's direction. */
class Chunks {
  /** Size of the part of the latest blocks that certainly lies below the end of a forward span. */
  insideBytes = 0;
  private table: Table | undefined;
  /** Blocks of `table` that are not read yet: from `low` up to, but excluding, `high`. */
  private low = 0;
  private high = 0;
  private bytesMax = 0;

  /** @param unread indexes of the span's tables. The reader changes them. */
  constructor(
    private readonly tables: readonly Table[],
    private readonly unread: { low: number; high: number },
    private readonly span: Span,
  ) {}

  /** Returns the next blocks; undefined at the end. */
  next(): Buffer | undefined {
    const { span, unread } = this;
    while (this.table === undefined || this.low >= this.high) {
      if (unread.low >= unread.high) return undefined;
      this.table = this.tables[span.reverse === true ? --unread.high : unread.low++] as Table;
      ({ low: this.low, high: this.high } = this.table.blocksOf(span));
    }
    const { table, low, high, bytesMax } = this;
    const blocks = firstBlocks(table, { low, high, bytesMax }, span);
    if (span.reverse === true) this.high = blocks.low;
    else this.low = blocks.high;
    const bytes = bytesMax === 0 ? table.readCached(blocks.low) : table.read(blocks);
    this.insideBytes = table.bytesOf({ low: blocks.low, high: Math.min(blocks.high, high - 1) });
    this.bytesMax = Math.min(READ_BYTES_MAX, 4 * bytes.length);
    return bytes;
  }
}

/** Cursor that decodes only the records up to its position. A list opens many cursors, and takes few records from each. */
class ForwardCursor implements Cursor {
  bytes: Buffer = NO_BYTES;
  at = NONE;

  constructor(
    private readonly chunks: Chunks,
    private readonly span: Span,
  ) {
    this.moveTo(0);
    if (this.at !== NONE) this.moveTo(seekInBlock(this.bytes, span.start));
    this.checkEnd();
  }

  next(): void {
    if (this.at === NONE) return;
    this.moveTo(recordEnd(this.bytes, this.at));
    this.checkEnd();
  }

  private moveTo(at: number): void {
    if (at < this.bytes.length) {
      this.at = at;
      return;
    }
    const bytes = this.chunks.next();
    this.at = bytes === undefined ? NONE : 0;
    this.bytes = bytes ?? this.bytes;
  }

  private checkEnd(): void {
    const { end } = this.span;
    if (end !== undefined && this.at >= this.chunks.insideBytes && compareKey(this.bytes, this.at, end) >= 0)
      this.at = NONE;
  }
}

class BackwardCursor implements Cursor {
  bytes: Buffer = NO_BYTES;
  at = NONE;
  /** Offsets of the records in `bytes`. */
  private offsets: Int32Array = NO_OFFSETS;
  /** Records of `bytes` that belong to the span and are not visited yet: from `low` up to, but excluding, `high`. */
  private low = 0;
  private high = 0;

  constructor(
    private readonly chunks: Chunks,
    private readonly span: Span,
  ) {
    this.next();
  }

  next(): void {
    while (this.high <= this.low) {
      const bytes = this.chunks.next();
      if (bytes === undefined) {
        this.at = NONE;
        return;
      }
      this.enter(bytes);
    }
    this.at = this.offsets[--this.high] as number;
  }

  private enter(bytes: Buffer): void {
    const { start, end } = this.span;
    this.bytes = bytes;
    this.offsets = recordOffsets(bytes, 0, bytes.length);
    this.low = countBelow(bytes, this.offsets, start);
    this.high = end === undefined ? this.offsets.length : countBelow(bytes, this.offsets, end);
  }
}
