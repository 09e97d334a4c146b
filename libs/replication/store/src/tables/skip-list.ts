import { hashKey } from './bloom-filter';
import {
  compareKey,
  copyValue,
  type Cursor,
  HEADER_BYTES,
  isRemoval,
  keyView,
  NONE,
  recordEnd,
  type Span,
  writeRecord,
} from './record';

/** Number of levels. Each level has a quarter of the nodes of the level below, so this is enough for a million keys. */
const LEVELS = 10;
/** Size of the link in front of each record, which holds the offset of the key's previous record. */
const LINK_BYTES = 4;
/** Number of bits in the filter. A full memtable sets about a tenth of them. */
const FILTER_BITS = 1 << 18;

// Cells of a node.
/** Offset of the key's first record. */
const KEY = 0;
/** Offset of the key's newest record; `NONE` if all were undone. */
const NEWEST = 1;
/** Next node on level 0. The cells behind this one hold the next nodes on the higher levels. */
const NEXT = 2;
/** Node before the first key. As a successor, it marks the end of the list. */
const HEAD = 0;

/**
 * Memtable of `TableStore`: the changes that are not in a table yet, sorted by key.
 * Source: Pugh, "Skip Lists: A Probabilistic Alternative to Balanced Trees", CACM 1990.
 *
 * Records are only appended to one buffer, and each links to the previous record of its key. The length of the buffer (a _mark_) therefore
 * names a moment, and a snapshot costs nothing. Nodes are cells of a typed array, so the garbage collector has nothing to trace.
 */
export class SkipList {
  private records: Buffer;
  private cells = new Int32Array(256);
  private cellCount = NEXT + LEVELS;
  /** One bit for the hash of each key, so that most reads of other keys need no search. */
  private readonly filter = new Int32Array(FILTER_BITS / 32);
  /** Last node before the key of the latest search, on each level. */
  private readonly path = new Int32Array(LEVELS);
  /** State of the generator of node heights (xorshift). The seed is fixed, so that a simulation can be replayed. */
  private coins = 0x2545_f491;
  /** Present moment: number of bytes that the records take. */
  mark = 0;

  /** @param expectedBytes size that the records will probably reach. A good guess saves copies. */
  constructor(expectedBytes = 0) {
    this.records = Buffer.allocUnsafeSlow(Math.max(4 << 10, Math.ceil(1.5 * expectedBytes)));
  }

  get memoryBytes(): number {
    return this.mark + (this.cellCount - NEXT - LEVELS) * Int32Array.BYTES_PER_ELEMENT;
  }

  get bytes(): Buffer {
    return this.records;
  }

  /**
   * Adds a change. Copies the key and the value.
   * @param value undefined to remove the key
   */
  set(key: Uint8Array, value: Uint8Array | undefined): void {
    const at = this.mark + LINK_BYTES;
    this.reserve(at + HEADER_BYTES + key.length + (value?.length ?? 0));
    this.mark = writeRecord(this.records, at, key, value);
    const bit = hashKey(key, 0, key.length) & (FILTER_BITS - 1);
    this.filter[bit >> 5] = (this.filter[bit >> 5] as number) | (1 << bit);
    const found = this.find(key);
    const node = found === HEAD ? this.insert(at) : found;
    this.records.writeInt32LE(this.cell(node, NEWEST), at - LINK_BYTES);
    this.cells[node + NEWEST] = at;
  }

  /** Returns a copy of the value that a key had at `mark`; null if the key was removed, undefined if the key had no change. */
  get(key: Uint8Array, hash: number, mark: number): Buffer | null | undefined {
    if (((this.filter[(hash & (FILTER_BITS - 1)) >> 5] as number) & (1 << hash)) === 0) return undefined;
    const node = this.find(key);
    const at = node === HEAD ? NONE : this.recordAt(node, mark);
    return at === NONE ? undefined : copyValue(this.records, at);
  }

  /** Undoes all changes after `mark`. Visits every key, because transactions rarely fail. */
  undo(mark: number): void {
    if (mark === this.mark) return;
    for (let node = this.after(HEAD); node !== HEAD; node = this.after(node))
      this.cells[node + NEWEST] = this.recordAt(node, mark);
  }

  /** Reports whether a key of a span has changed after `mark`. */
  hasChanged(span: Span, mark: number): boolean {
    return this.changesIn(span, mark).length > 0;
  }

  /** Returns the keys of a span that were put after `mark`. They share memory with the memtable. */
  keysPut(span: Span, mark: number): Buffer[] {
    return this.changesIn(span, mark).flatMap((at) => (isRemoval(this.records, at) ? [] : [keyView(this.records, at)]));
  }

  /** Returns a cursor over the changes as they were at `mark`. Later changes do not disturb the cursor. */
  cursor(span: Span, mark: number): Cursor {
    return new SkipListCursor(this, span, mark);
  }

  /** Returns the last node with a key below `key`, and records the path to that node. An undefined key sorts last. */
  before(key: Uint8Array | undefined): number {
    const { cells, records, path } = this;
    let node = HEAD;
    let limit = HEAD;
    for (let level = LEVELS - 1; level >= 0; level--) {
      let next = cells[node + NEXT + level] as number;
      while (next !== limit && (key === undefined || compareKey(records, cells[next + KEY] as number, key) < 0)) {
        node = next;
        next = cells[node + NEXT + level] as number;
      }
      limit = next;
      path[level] = node;
    }
    return node;
  }

  after(node: number): number {
    return this.cell(node, NEXT);
  }

  /** Returns the offset of a record that holds a node's key. */
  keyAt(node: number): number {
    return this.cell(node, KEY);
  }

  /** Returns the offset of a node's newest record before `mark`, or `NONE`. */
  recordAt(node: number, mark: number): number {
    let at = this.cell(node, NEWEST);
    while (at >= mark) at = this.records.readInt32LE(at - LINK_BYTES);
    return at;
  }

  private changesIn({ start, end }: Span, mark: number): number[] {
    const { records } = this;
    const offsets: number[] = [];
    for (let at = mark + LINK_BYTES; at < this.mark; at = recordEnd(records, at) + LINK_BYTES)
      if (compareKey(records, at, start) >= 0 && (end === undefined || compareKey(records, at, end) < 0))
        offsets.push(at);
    return offsets;
  }

  /** Returns the node of a key; `HEAD` if the key has none. */
  private find(key: Uint8Array): number {
    const node = this.after(this.before(key));
    return node !== HEAD && compareKey(this.records, this.keyAt(node), key) === 0 ? node : HEAD;
  }

  /** Adds a node behind the path of the latest search. */
  private insert(keyAt: number): number {
    const node = this.cellCount;
    const height = this.drawHeight();
    this.cellCount += NEXT + height;
    if (this.cellCount > this.cells.length) {
      const grown = new Int32Array(4 * this.cells.length);
      grown.set(this.cells);
      this.cells = grown;
    }
    const { cells, path } = this;
    cells[node + KEY] = keyAt;
    cells[node + NEWEST] = NONE;
    for (let level = 0; level < height; level++) {
      const link = (path[level] as number) + NEXT + level;
      cells[node + NEXT + level] = cells[link] as number;
      cells[link] = node;
    }
    return node;
  }

  private drawHeight(): number {
    this.coins ^= this.coins << 13;
    this.coins ^= this.coins >>> 17;
    this.coins ^= this.coins << 5;
    return Math.min(LEVELS, 1 + (Math.clz32(this.coins) >> 1));
  }

  private reserve(size: number): void {
    if (size <= this.records.length) return;
    const grown = Buffer.allocUnsafeSlow(Math.max(size, 2 * this.records.length));
    this.records.copy(grown, 0, 0, this.mark);
    this.records = grown;
  }

  private cell(node: number, index: number): number {
    return this.cells[node + index] as number;
  }
}

class SkipListCursor implements Cursor {
  /** Buffer at the cursor's creation. It holds every record before the mark. */
  readonly bytes: Buffer;
  at = NONE;
  private node: number;

  constructor(
    private readonly list: SkipList,
    private readonly span: Span,
    private readonly mark: number,
  ) {
    this.bytes = list.bytes;
    this.node = span.reverse === true ? list.before(span.end) : list.after(list.before(span.start));
    this.settle();
  }

  next(): void {
    this.step();
    this.settle();
  }

  /** Moves on to the first node that had a record at the mark. */
  private settle(): void {
    for (this.at = NONE; this.node !== HEAD && this.isInSpan(); this.step()) {
      this.at = this.list.recordAt(this.node, this.mark);
      if (this.at !== NONE) return;
    }
  }

  private step(): void {
    const { list, node } = this;
    this.node = this.span.reverse === true ? list.before(keyView(list.bytes, list.keyAt(node))) : list.after(node);
  }

  private isInSpan(): boolean {
    const { list, node } = this;
    const { start, end, reverse } = this.span;
    if (reverse === true) return compareKey(list.bytes, list.keyAt(node), start) >= 0;
    return end === undefined || compareKey(list.bytes, list.keyAt(node), end) < 0;
  }
}
