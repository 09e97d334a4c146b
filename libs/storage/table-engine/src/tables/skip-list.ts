import { hashKey } from './bloom-filter';
import {
  compareKey,
  type Cursor,
  HEADER_BYTES,
  isRemoval,
  keyLength,
  keyView,
  NONE,
  recordEnd,
  type Span,
  valueStart,
  writeRecord,
} from './record';

/** Number of levels. Each level has a quarter of the nodes of the level below, so this is enough for a million keys. */
const LEVELS = 10;
/** Size of the link in front of each record, which holds the offset of the key's previous record. */
const LINK_BYTES = 4;
/** Number of new keys that are sorted at a time at the latest. They take about two milliseconds. */
const UNSORTED_MAX = 4_096;
/** Number of keys up to which insertion is quicker than partitioning. */
const INSERTION_SORT_MAX = 12;
/** Number of slots that a search by hash tries. Keys that were chosen to collide are found through the list instead. */
const PROBES_MAX = 64;

// Cells of a node.
/** Offset of the key's first record. */
const KEY = 0;
/** Offset of the key's newest record; `NONE` if all were undone. */
const NEWEST = 1;
const HASH = 2;
const HEIGHT = 3;
/** Next node on level 0. The cells behind this one hold the next nodes on the higher levels. */
const NEXT = 4;
/** Node before the first key. As a successor, it marks the end of the list. */
const HEAD = 0;

/**
 * Memtable of `TableStore`: the changes that are not in a table yet, sorted by key.
 * Source: Pugh, "Skip Lists: A Probabilistic Alternative to Balanced Trees", CACM 1990.
 *
 * Reads and writes of single keys use a hash table. New keys join the list in sorted batches, or when a cursor needs them, which takes far
 * fewer comparisons than a search for each.
 *
 * Records are only appended to one buffer, and each links to the previous record of its key. The length of the buffer (a _mark_) therefore
 * names a moment, and a snapshot costs nothing. Nodes are cells of a typed array, so the garbage collector has nothing to trace.
 */
export class SkipList {
  private records: Buffer;
  /** View of `records` that reads four bytes at a time. */
  private words: DataView;
  private cells: Int32Array;
  private cellCount = NEXT + LEVELS;
  /** Nodes by the hash of their key, with linear probing. At least half of the slots are free, and hold `HEAD`. */
  private slots: Int32Array;
  /** Number of keys. */
  nodeCount = 0;
  /** Nodes that are not in the list yet. */
  private unsorted: number[] = [];
  /** Last node up to the key that was linked last, on each level. */
  private readonly path = new Int32Array(LEVELS);
  /** State of the generator of node heights and pivots (xorshift). The seed is fixed, so that a simulation can be replayed. */
  private coins = 0x2545_f491;
  /** Present moment: number of bytes that the records take. */
  mark = 0;

  /** Takes the size of the records and the number of keys that the list will probably reach. A good guess saves copies. */
  constructor(expectedBytes = 0, expectedKeys = 0) {
    this.slots = new Int32Array(2 ** Math.ceil(Math.log2(Math.max(256, 2.5 * expectedKeys))));
    this.cells = new Int32Array(Math.max(256, (NEXT + 2) * expectedKeys));
    this.records = Buffer.allocUnsafeSlow(Math.max(4 << 10, Math.ceil(1.5 * expectedBytes)));
    this.words = new DataView(this.records.buffer, this.records.byteOffset);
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
    const end = at + HEADER_BYTES + key.length + (value?.length ?? 0);
    if (end > this.records.length) this.grow(end);
    this.mark = writeRecord(this.records, at, key, value);
    const hash = hashKey(key, 0, key.length);
    const found = this.find(key, hash);
    const node = found === HEAD ? this.addNode(at, hash) : found;
    this.records.writeInt32LE(this.cells[node + NEWEST] as number, at - LINK_BYTES);
    this.cells[node + NEWEST] = at;
  }

  /** Returns the offset in `bytes` of the record that a key had at `mark`; `NONE` if the key had no change. */
  recordOf(key: Uint8Array, hash: number, mark: number): number {
    const node = this.find(key, hash);
    return node === HEAD ? NONE : this.recordAt(node, mark);
  }

  /** Undoes all changes after `mark`. */
  undo(mark: number): void {
    const { records } = this;
    for (let at = mark + LINK_BYTES; at < this.mark; at = recordEnd(records, at) + LINK_BYTES) {
      const node = this.find(keyView(records, at), hashKey(records, at + HEADER_BYTES, valueStart(records, at)));
      this.cells[node + NEWEST] = this.recordAt(node, mark);
    }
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
    this.linkUnsorted();
    return new SkipListCursor(this, span, mark);
  }

  /** Returns the last node with a key below `key`. An undefined key sorts last. Leaves out the nodes that are newer than `mark`. */
  before(key: Uint8Array | undefined, mark = this.mark): number {
    const { cells, records } = this;
    let node = HEAD;
    let limit = HEAD;
    for (let level = LEVELS - 1; level >= 0; level--) {
      let next = cells[node + NEXT + level] as number;
      while (next !== limit && (key === undefined || compareKey(records, cells[next + KEY] as number, key) < 0)) {
        if ((cells[next + KEY] as number) < mark) node = next;
        next = cells[next + NEXT + level] as number;
      }
      limit = next;
    }
    return node;
  }

  after(node: number): number {
    return this.cells[node + NEXT] as number;
  }

  /** Returns the offset of a record that holds a node's key. */
  keyAt(node: number): number {
    return this.cells[node + KEY] as number;
  }

  /** Returns the offset of a node's newest record before `mark`, or `NONE`. */
  recordAt(node: number, mark: number): number {
    let at = this.cells[node + NEWEST] as number;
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
  private find(key: Uint8Array, hash: number): number {
    const { slots, cells, records } = this;
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const node = slots[(hash + probe) & (slots.length - 1)] as number;
      if (node === HEAD) return HEAD;
      if (cells[node + HASH] === hash && compareKey(records, cells[node + KEY] as number, key) === 0) return node;
    }
    this.linkUnsorted();
    const node = this.after(this.before(key));
    return node !== HEAD && compareKey(records, this.keyAt(node), key) === 0 ? node : HEAD;
  }

  private addNode(keyAt: number, hash: number): number {
    const node = this.cellCount;
    const height = Math.min(LEVELS, 1 + (Math.clz32(this.draw()) >> 1));
    this.cellCount += NEXT + height;
    if (this.cellCount > this.cells.length) {
      const grown = new Int32Array(4 * this.cells.length);
      grown.set(this.cells);
      this.cells = grown;
    }
    const { cells } = this;
    cells[node + KEY] = keyAt;
    cells[node + NEWEST] = NONE;
    cells[node + HASH] = hash;
    cells[node + HEIGHT] = height;
    if (2 * ++this.nodeCount <= this.slots.length) this.fillSlot(node);
    else {
      this.slots = new Int32Array(4 * this.slots.length);
      for (let each = NEXT + LEVELS; each < this.cellCount; each += NEXT + (this.cells[each + HEIGHT] as number))
        this.fillSlot(each);
    }
    if (this.unsorted.push(node) >= UNSORTED_MAX) this.linkUnsorted();
    return node;
  }

  private fillSlot(node: number): void {
    const { slots } = this;
    for (let probe = 0, hash = this.cells[node + HASH] as number; probe < PROBES_MAX; probe++) {
      const slot = (hash + probe) & (slots.length - 1);
      if (slots[slot] === HEAD) {
        slots[slot] = node;
        return;
      }
    }
  }

  /** Links the new nodes in key order. Each search starts where the last one has ended (Pugh, "A Skip List Cookbook", 1990, §3.1). */
  private linkUnsorted(): void {
    const { unsorted, cells, path } = this;
    if (unsorted.length === 0) return;
    // Revisions and the rows of a snapshot arrive in order.
    let ordered = 1;
    while (ordered < unsorted.length && this.precedes(unsorted[ordered - 1] as number, unsorted[ordered] as number))
      ordered++;
    if (ordered < unsorted.length) this.sort(0, unsorted.length, 0);
    path.fill(HEAD);
    let top = LEVELS;
    // No search is needed while the new keys precede the same old key. `bound` is the index of the first one that does not.
    for (let index = 0, bound = 0; index < unsorted.length; index++) {
      const node = unsorted[index] as number;
      if (index === bound) {
        while (top < LEVELS && this.precedes(cells[(path[top] as number) + NEXT + top] as number, node)) top++;
        for (let last = top === 0 ? HEAD : (path[top - 1] as number); top > 0; path[--top] = last)
          while (this.precedes(this.cells[last + NEXT + top - 1] as number, node))
            last = this.cells[last + NEXT + top - 1] as number;
        bound = this.firstAfter(cells[(path[0] as number) + NEXT] as number, index + 1);
        top = 1;
      }
      for (let level = (this.cells[node + HEIGHT] as number) - 1; level >= 0; level--) {
        const link = (path[level] as number) + NEXT + level;
        cells[node + NEXT + level] = cells[link] as number;
        cells[link] = node;
        path[level] = node;
      }
    }
    this.unsorted = [];
  }

  /** Returns the index of the first node in `unsorted`, from index `from` on, that belongs after `next`. Searches in growing steps. */
  private firstAfter(next: number, from: number): number {
    const { unsorted } = this;
    let low = from;
    for (let high = unsorted.length, step = 0; low < high; step = 2 * step + 1) {
      const probe = low + Math.min(step, (high - low) >> 1);
      if (this.precedes(next, unsorted[probe] as number)) high = probe;
      else low = probe + 1;
    }
    return low;
  }

  /** @param common number of leading bytes that are known to be equal */
  private precedes(next: number, node: number, common = 0): boolean {
    if (next === HEAD) return false;
    const { cells, records, words } = this;
    const a = cells[next + KEY] as number;
    const b = cells[node + KEY] as number;
    // This is `keyLength`. Each write comes here many times, also before V8 has begun to inline calls.
    const lengthA = (records[a] as number) | ((records[a + 1] as number) << 8);
    const lengthB = (records[b] as number) | ((records[b + 1] as number) << 8);
    const end = a + HEADER_BYTES + Math.min(lengthA, lengthB);
    const distance = b - a;
    let at = a + HEADER_BYTES + common;
    // The keys of a collection share dozens of bytes.
    while (at + 4 <= end && words.getInt32(at, true) === words.getInt32(at + distance, true)) at += 4;
    while (at < end && records[at] === records[at + distance]) at++;
    return at < end ? (records[at] as number) < (records[at + distance] as number) : lengthA < lengthB;
  }

  /**
   * Sorts a part of `unsorted` whose keys agree in their first `common` bytes. Reads a shared prefix only once for each key.
   * Source: Bentley and Sedgewick, "Fast Algorithms for Sorting and Searching Strings", SODA 1997.
   */
  private sort(from: number, to: number, common: number): void {
    const { unsorted, cells, records } = this;
    for (let low = from, high = to, depth = common; high - low > 1; depth++) {
      if (high - low <= INSERTION_SORT_MAX) return this.sortFew(low, high, depth);
      depth = this.sharedLength(low, high, depth);
      const start = low;
      const end = high;
      const pivot = this.byteOf(unsorted[low + ((this.draw() >>> 2) % (high - low))] as number, depth);
      for (let index = low; index < high;) {
        const node = unsorted[index] as number;
        // This loop runs for each byte of each key, so it reads the record itself.
        const at = cells[node + KEY] as number;
        const length = (records[at] as number) | ((records[at + 1] as number) << 8);
        const byte = depth < length ? (records[at + HEADER_BYTES + depth] as number) : -1;
        if (byte < pivot) {
          unsorted[index++] = unsorted[low] as number;
          unsorted[low++] = node;
        } else if (byte > pivot) {
          unsorted[index] = unsorted[--high] as number;
          unsorted[high] = node;
        } else index++;
      }
      if (low - start > 1) this.sort(start, low, depth);
      if (end - high > 1) this.sort(high, end, depth);
    }
  }

  /** Sorts like `sort`, by insertion. */
  private sortFew(from: number, to: number, common: number): void {
    const { unsorted } = this;
    for (let index = from + 1; index < to; index++) {
      const node = unsorted[index] as number;
      let place = index;
      for (; place > from && this.precedes(node, unsorted[place - 1] as number, common); place--)
        unsorted[place] = unsorted[place - 1] as number;
      unsorted[place] = node;
    }
  }

  /** Returns the length of the prefix that the keys in a part of `unsorted` share. It is at least `known`. */
  private sharedLength(from: number, to: number, known: number): number {
    const { unsorted, cells, records } = this;
    const first = cells[(unsorted[from] as number) + KEY] as number;
    let shared = keyLength(records, first);
    for (let index = to - 1; index > from && shared > known; index--) {
      const at = cells[(unsorted[index] as number) + KEY] as number;
      const limit = Math.min(shared, (records[at] as number) | ((records[at + 1] as number) << 8));
      shared = known;
      while (shared < limit && records[at + HEADER_BYTES + shared] === records[first + HEADER_BYTES + shared]) shared++;
    }
    return shared;
  }

  /** Returns a byte of a node's key; -1 after its end. */
  private byteOf(node: number, index: number): number {
    const at = this.cells[node + KEY] as number;
    return index < keyLength(this.records, at) ? (this.records[at + HEADER_BYTES + index] as number) : -1;
  }

  private draw(): number {
    this.coins ^= this.coins << 13;
    this.coins ^= this.coins >>> 17;
    this.coins ^= this.coins << 5;
    return this.coins;
  }

  private grow(size: number): void {
    const grown = Buffer.allocUnsafeSlow(Math.max(size, 2 * this.records.length));
    this.records.copy(grown, 0, 0, this.mark);
    this.records = grown;
    this.words = new DataView(grown.buffer, grown.byteOffset);
  }
}

class SkipListCursor implements Cursor {
  /** Buffer at the cursor's creation. It holds every record before the mark. */
  readonly bytes: Buffer;
  at = NONE;
  /** First node that is not visited yet. Nodes that join the list before it are newer than the mark. */
  private node: number;

  constructor(
    private readonly list: SkipList,
    private readonly span: Span,
    private readonly mark: number,
  ) {
    this.bytes = list.bytes;
    this.node = span.reverse === true ? list.before(span.end, mark) : list.after(list.before(span.start));
    this.next();
  }

  /** Moves on to the next node that had a record at the mark. */
  next(): void {
    const { list } = this;
    const { start, end, reverse } = this.span;
    for (this.at = NONE; this.at === NONE && this.node !== HEAD;) {
      const { node } = this;
      if (reverse === true) {
        if (compareKey(list.bytes, list.keyAt(node), start) < 0) return;
        this.node = list.before(keyView(list.bytes, list.keyAt(node)), this.mark);
      } else {
        if (end !== undefined && compareKey(list.bytes, list.keyAt(node), end) >= 0) return;
        this.node = list.after(node);
      }
      this.at = list.recordAt(node, this.mark);
    }
  }
}
