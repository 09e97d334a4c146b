import { compareBytes } from '@synod/runtime';
import { ALL_KEYS, compareKey, countBelow, type Cursor, NONE, recordEnd, recordOffsets, type Span } from './record';
import type { Blocks, Table } from './table';

/** Largest amount that a cursor reads at a time. It begins with one block, and reads four times as much each time. */
const READ_BYTES_MAX = 256 << 10;
const NO_BYTES = Buffer.alloc(0);

/** Sorted run: tables in key order that do not overlap. */
export class Run {
  /** Size of the records, in bytes. */
  readonly bytes: number;
  /** Estimated size of the records in older runs that this run's records replace or remove. */
  readonly shadowedBytes: number;
  /** Number of range reads that have entered the run. The readers count. */
  seeks = 0;

  /** @param from first key that counts. A compaction has moved the records below this key to another run. */
  constructor(
    readonly tables: readonly Table[],
    readonly from: Uint8Array = ALL_KEYS.start,
  ) {
    this.bytes = tables.reduce((sum, table) => sum + table.entry.dataBytes, -(tables[0]?.bytesBelow(from) ?? 0));
    this.shadowedBytes = tables.reduce((sum, table) => sum + table.summary.shadowedBytes, 0);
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
    const chunks = new Chunks(this.tablesIn(clipped), clipped);
    return clipped.reverse === true ? new BackwardCursor(chunks, clipped) : new ForwardCursor(chunks, clipped);
  }

  /** Returns the size of the records in a span, to the precision of a block. */
  bytesIn(span: Span): number {
    const { start, end } = this.clip(span);
    let bytes = 0;
    for (const table of this.tablesIn({ start, end }))
      bytes += (end === undefined ? table.entry.dataBytes : table.bytesBelow(end)) - table.bytesBelow(start);
    return Math.max(0, bytes);
  }

  private clip(span: Span): Span {
    return this.from.length > 0 && compareBytes(span.start, this.from) < 0 ? { ...span, start: this.from } : span;
  }

  private tablesIn({ start, end }: Span): Table[] {
    return this.tables.slice(this.countBelow(start), end === undefined ? undefined : this.countBelow(end) + 1);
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
  private table: Table | undefined;
  /** Blocks of `table` that are not read yet: from `low` up to, but excluding, `high`. */
  private low = 0;
  private high = 0;
  private bytesMax = 0;

  /** @param tables tables of the span, in key order. The reader empties the list. */
  constructor(
    private readonly tables: Table[],
    private readonly span: Span,
  ) {}

  /** Returns the next blocks; undefined at the end. */
  next(): Buffer | undefined {
    const { span } = this;
    while (this.table === undefined || this.low >= this.high) {
      this.table = span.reverse === true ? this.tables.pop() : this.tables.shift();
      if (this.table === undefined) return undefined;
      ({ low: this.low, high: this.high } = this.table.blocksOf(span));
    }
    const { table, low, high, bytesMax } = this;
    const blocks = firstBlocks(table, { low, high, bytesMax }, span);
    if (span.reverse === true) this.high = blocks.low;
    else this.low = blocks.high;
    const bytes = bytesMax === 0 ? table.readCached(blocks.low) : table.read(blocks);
    this.bytesMax = Math.min(READ_BYTES_MAX, 4 * bytes.length);
    return bytes;
  }
}

/** Cursor that touches only the records up to its position. A list opens many cursors, and takes few records from each. */
class ForwardCursor implements Cursor {
  bytes: Buffer = NO_BYTES;
  at = NONE;

  constructor(
    private readonly chunks: Chunks,
    private readonly span: Span,
  ) {
    this.moveTo(0);
    while (this.at !== NONE && compareKey(this.bytes, this.at, span.start) < 0)
      this.moveTo(recordEnd(this.bytes, this.at));
    this.checkEnd();
  }

  next(): void {
    if (this.at === NONE) return;
    this.moveTo(recordEnd(this.bytes, this.at));
    this.checkEnd();
  }

  private moveTo(at: number): void {
    if (at < this.bytes.length) return void (this.at = at);
    const bytes = this.chunks.next();
    this.at = bytes === undefined ? NONE : 0;
    this.bytes = bytes ?? this.bytes;
  }

  private checkEnd(): void {
    const { end } = this.span;
    if (end !== undefined && this.at !== NONE && compareKey(this.bytes, this.at, end) >= 0) this.at = NONE;
  }
}

class BackwardCursor implements Cursor {
  bytes: Buffer = NO_BYTES;
  at = NONE;
  /** Offsets of the records in `bytes`. */
  private offsets: readonly number[] = [];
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
      if (bytes === undefined) return void (this.at = NONE);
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
