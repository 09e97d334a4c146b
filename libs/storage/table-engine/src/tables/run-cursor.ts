import type { ReadPurpose } from '@synod/runtime';
import type { Blocks } from './disk/block-file';
import type { Fetch, ReadAhead } from './disk/read-ahead';
import {
  compareKey,
  countBelow,
  type Cursor,
  NO_BYTES,
  NONE,
  recordEnd,
  recordOffsets,
  seekInBlock,
  type Span,
} from './record';
import type { Table } from './table';

/** Largest amount that a cursor reads synchronously. It begins with one block, and reads four times as much each time. */
export const READ_BYTES_MAX = 256 << 10;
const NO_OFFSETS = new Int32Array(0);

/** Range read or merge to which a cursor belongs. */
export interface CursorOwner {
  readonly purpose: ReadPurpose;
  /** Undefined if the owner cannot wait. */
  readonly readAhead: ReadAhead | undefined;
  /** See `KeyRange.expectedCount`. */
  readonly expectedCount?: number;
}

/** Returns a cursor over a span, which lies in the tables with the indexes `among`. */
export function runCursor(tables: readonly Table[], among: Blocks, span: Span, owner?: CursorOwner): Cursor {
  const chunks = new Chunks(tables, among, span, owner);
  return span.reverse === true ? new BackwardCursor(chunks, span) : new ForwardCursor(chunks, span);
}

/** Returns the blocks at which a span begins: as many as fit into `bytesMax`, but at least one, and none beyond `recordCount` records. */
export function firstBlocks(
  table: Table,
  among: Blocks & { readonly bytesMax: number; readonly recordCount?: number },
  { reverse }: Span,
): Blocks {
  const { low, high, bytesMax, recordCount = Infinity } = among;
  const take = (count: number): Blocks => (reverse === true ? { low: high - count, high } : { low, high: low + count });
  let count = 1;
  for (let records = 0; count < high - low; count++) {
    records += table.countOf(reverse === true ? high - count : low + count - 1);
    if (records >= recordCount || table.bytesOf(take(count + 1)) > bytesMax) break;
  }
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
  /** Number of records that the owner expects beyond the blocks so far.  */
  private expectedCount: number;
  /** Next blocks, once they are chosen. They belong to `table`. */
  private coming: Blocks | undefined;
  private fetch: Fetch | undefined;

  /** @param unread indexes of the span's tables. The reader changes them. */
  constructor(
    private readonly tables: readonly Table[],
    private readonly unread: { low: number; high: number },
    private readonly span: Span,
    private readonly owner: CursorOwner | undefined,
  ) {
    this.expectedCount = owner?.expectedCount ?? Infinity;
  }

  /** Returns the next blocks; undefined at the end. */
  next(): Buffer | undefined {
    const blocks = this.coming ?? this.choose(undefined);
    if (blocks === undefined) return undefined;
    const table = this.table as Table;
    const bytes = this.fetch?.bytes ?? (this.bytesMax === 0 ? table.readCached(blocks.low) : table.read(blocks));
    this.coming = undefined;
    this.fetch = undefined;
    this.insideBytes = table.startOf(Math.min(blocks.high, this.high - 1)) - table.startOf(blocks.low);
    if (this.span.reverse === true) this.high = blocks.low;
    else this.low = blocks.high;
    // The span may begin at the end of the first block, so its records do not count.
    if (this.bytesMax > 0)
      for (let { low } = blocks; low < blocks.high; low++) this.expectedCount -= table.countOf(low);
    this.bytesMax = Math.max(this.bytesMax, 4 * bytes.length);
    if (this.owner !== undefined && this.owner.purpose !== 'maintenance') table.touch(bytes.length);
    // A read that has come this far will probably go on. The disk then works while the reader does.
    if (this.bytesMax > READ_BYTES_MAX && this.expectedCount > 0) this.coming = this.choose(this.owner?.readAhead);
    return bytes;
  }

  /** Takes note that the cursor is at the last record of its blocks. */
  expectNext(): void {
    const readAhead = this.owner?.readAhead;
    if (readAhead === undefined) return;
    this.coming ??= this.choose(readAhead);
    if (this.fetch !== undefined) readAhead.need(this.fetch);
  }

  /** Chooses the next blocks, and starts their fetch if that is worthwhile. */
  private choose(readAhead: ReadAhead | undefined): Blocks | undefined {
    const { span, unread } = this;
    while (this.table === undefined || this.low >= this.high) {
      if (unread.low >= unread.high) return undefined;
      this.table = this.tables[span.reverse === true ? --unread.high : unread.low++] as Table;
      ({ low: this.low, high: this.high } = this.table.blocksOf(span));
    }
    // Deleted and replaced keys can make the owner read more than it has expected.
    if (this.expectedCount <= 0) this.expectedCount = Infinity;
    const { table, low, high } = this;
    const fetches = readAhead?.isWorthwhile(table, this.bytesMax) === true;
    const bytesMax = Math.min(this.bytesMax, fetches ? readAhead.bytesMax : READ_BYTES_MAX);
    const blocks = firstBlocks(table, { low, high, bytesMax, recordCount: this.expectedCount }, span);
    if (fetches) this.fetch = readAhead.start(table, blocks);
    return blocks;
  }
}

/** Cursor that decodes only the records up to its position. A list opens many cursors, and takes few records from each. */
class ForwardCursor implements Cursor {
  bytes: Buffer = NO_BYTES;
  at = NONE;
  /** Offset after the current record. */
  private nextAt = 0;

  constructor(
    private readonly chunks: Chunks,
    private readonly span: Span,
  ) {
    this.moveTo(0);
    if (this.at !== NONE) this.moveTo(seekInBlock(this.bytes, span.start));
    this.arrive();
  }

  next(): void {
    if (this.at === NONE) return;
    this.moveTo(this.nextAt);
    this.arrive();
  }

  peek(count: number): number {
    const { bytes } = this;
    const { length } = bytes;
    let { at } = this;
    for (let left = count; left > 0 && at < length; left--) at = recordEnd(bytes, at);
    return at < length ? at : NONE;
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

  private arrive(): void {
    const { bytes, at, chunks, span } = this;
    if (at === NONE) return;
    this.nextAt = recordEnd(bytes, at);
    if (at >= chunks.insideBytes && span.end !== undefined && compareKey(bytes, at, span.end) >= 0) this.at = NONE;
    else if (this.nextAt === bytes.length) chunks.expectNext();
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
    if (this.high === this.low) this.chunks.expectNext();
  }

  private enter(bytes: Buffer): void {
    const { start, end } = this.span;
    this.bytes = bytes;
    this.offsets = recordOffsets(bytes, 0, bytes.length);
    this.low = countBelow(bytes, this.offsets, start);
    this.high = end === undefined ? this.offsets.length : countBelow(bytes, this.offsets, end);
  }
}
