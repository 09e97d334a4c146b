import { compareBytes } from '@synod/runtime';
import type { Blocks } from './disk/block-file';
import type { BlockAddress } from './disk/prefetcher';
import { ALL_KEYS, type Bounds, compareKey, type Cursor, type Span } from './record';
import { type CursorOwner, runCursor } from './run-cursor';
import type { Table } from './table';

/** Sorted run: tables in key order that do not overlap. */
export class Run {
  /** Size of the records. Like all sizes here except `storedBytes`, it counts the bytes before compression. */
  readonly bytes: number;
  /** Size of the tables' blocks on the disk. */
  readonly storedBytes: number = 0;
  /** Size of the tables that are not compressed. */
  readonly plainBytes: number = 0;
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
    for (const { entry, file, recordBytes, shadows } of tables) {
      this.storedBytes += entry.dataBytes;
      if (!file.isCompressed) this.plainBytes += recordBytes;
      this.sums.data.push((data += recordBytes));
      this.sums.shadowed.push((shadowed += shadows.totalBytes));
    }
    this.bytes = data - this.bytesBelow(from);
    this.shadowedBytes = shadowed - this.shadowedBelow(from);
  }

  get seeks(): number {
    return this.reads.count;
  }

  get hasCompressedTables(): boolean {
    return this.plainBytes < this.storedBytes;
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

  cursor(span: Span, owner?: CursorOwner): Cursor {
    const clipped = this.clip(span);
    return runCursor(this.tables, this.overlap(clipped), clipped, owner);
  }

  /** Returns the block that a cursor over a span would read first. */
  firstBlockOf(span: Span): BlockAddress | undefined {
    const clipped = this.clip(span);
    const firstOf = ({ low, high }: Blocks): number => (low === high ? -1 : span.reverse === true ? high - 1 : low);
    const table = this.tables[firstOf(this.overlap(clipped))];
    if (table === undefined || table.resident !== undefined) return undefined;
    const block = firstOf(table.blocksOf(clipped));
    return block < 0 ? undefined : { table, block };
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
