import type { Entry } from '@synod/runtime';
import {
  HEADER_BYTES,
  NODE_BYTES,
  OVERFLOW_BYTES,
  PAGE,
  wordAt,
  type Head,
  type LmdbFile,
  type Tree,
} from './lmdb-file';

/** Flag of a leaf node whose value is stored in overflow pages. The other flags of LMDB never occur in a store. */
const IN_OVERFLOW = 0x01;

/** Key range allowed on a page, from `start` (included) to `end` (excluded). A missing bound leaves that side open. */
interface Bounds {
  readonly start?: Buffer | undefined;
  readonly end?: Buffer | undefined;
}

export type KeyOrder = 'ascending' | 'descending';

/** Version of a store file that is being read. */
export interface WalkedVersion {
  readonly file: LmdbFile;
  readonly head: Head;
  /** Usage map with one byte per page: 1 if a `TreeReader` has read the page, otherwise 0. */
  readonly used: Uint8Array;
}

/** Reads the rows of an LMDB tree once. Validates the type, position and key order of each page before it yields the page's rows. */
export class TreeReader {
  private readonly counts = { branchPages: 0, leafPages: 0, overflowPages: 0, entries: 0 };
  private readonly file: LmdbFile;
  private readonly head: Head;
  private readonly used: Uint8Array;
  private readonly fileBytes: number;

  constructor(
    { file, head, used }: WalkedVersion,
    private readonly tree: Tree,
    private readonly order: KeyOrder,
  ) {
    this.file = file;
    this.head = head;
    this.used = used;
    this.fileBytes = file.size;
  }

  /**
   * Yields all rows, and then verifies the page and entry counts in the file header.
   * @throws {SynodError} `corrupt`, with file and offset
   */
  *rows(): Generator<Entry> {
    const { root, depth } = this.tree;
    if (root !== undefined) {
      if (depth === 0)
        throw this.file.corruptionAt(this.head.offset, `its tree of ${this.tree.name} has a root but no depth`);
      for (const leaf of this.leavesBelow(root, depth, {})) {
        for (const index of this.indexesOf(leaf)) {
          const value = leaf.isInOverflow(index) ? this.readOverflow(leaf, index) : leaf.value(index);
          yield { key: leaf.key(index), value };
        }
      }
    }
    this.checkCounts();
  }

  private checkCounts(): void {
    for (const [what, count] of Object.entries(this.counts)) {
      const expected = this.tree[what as keyof typeof this.counts];
      if (expected === count) continue;
      throw this.file.corruptionAt(
        this.head.offset,
        `its tree of ${this.tree.name} has ${count} ${WORDS[what]!}, not ${expected}`,
      );
    }
  }

  private *leavesBelow(number: number, depth: number, bounds: Bounds): Generator<Page> {
    const page = this.load(number, depth === 1 ? PAGE.leaf : PAGE.branch, bounds);
    if (depth === 1) {
      this.counts.leafPages++;
      this.counts.entries += page.count;
      yield page;
      return;
    }
    this.counts.branchPages++;
    for (const index of this.indexesOf(page)) {
      const start = index > 0 ? page.key(index) : bounds.start;
      const end = index + 1 < page.count ? page.key(index + 1) : bounds.end;
      yield* this.leavesBelow(page.child(index), depth - 1, { start, end });
    }
  }

  /** Returns the indexes of a page's nodes, in the order of reading. */
  private indexesOf({ count }: Page): number[] {
    const indexes = Array.from({ length: count }, (_, index) => index);
    return this.order === 'ascending' ? indexes : indexes.reverse();
  }

  private readOverflow(page: Page, index: number): Buffer {
    const named = page.value(index);
    const number = wordAt(named, 0);
    const count = wordAt(named, 16);
    const bytes = page.valueBytes(index);
    // An overflow may have more pages than its value needs. LMDB keeps the pages if a value becomes shorter within one transaction.
    if (count < Math.ceil((HEADER_BYTES + bytes) / this.head.pageBytes) || count > this.head.lastPage) {
      throw this.corruptionIn(page.number, `its node ${index} has ${count} pages for ${bytes} bytes`);
    }
    const pages = this.read(number, count, PAGE.overflow);
    if (pages.readUInt32LE(20) !== count) throw this.corruptionIn(number, `its header does not name ${count} pages`);
    this.counts.overflowPages += count;
    return pages.subarray(HEADER_BYTES, HEADER_BYTES + bytes);
  }

  private load(number: number, kind: number, { start, end }: Bounds): Page {
    const page = new Page(number, this.read(number, 1, kind));
    const wrong =
      page.findWrong(kind) ??
      (this.tree.name === 'data' ? page.findDisorder(start, end) : page.findIntegerDisorder(start, end));
    if (wrong !== undefined) throw this.corruptionIn(number, wrong);
    return page;
  }

  /** Reads adjacent pages into a new buffer, which the rows then share. */
  private read(number: number, count: number, kind: number): Buffer {
    const offset = this.offsetOf(number);
    if (number < 2 || number + count - 1 > this.head.lastPage) {
      throw this.file.corruptionAt(offset, `its tree of ${this.tree.name} names page ${number}, which does not exist`);
    }
    if (offset + count * this.head.pageBytes > this.fileBytes)
      throw this.corruptionIn(number, 'it is beyond the end of the file');
    for (let each = number; each < number + count; each++) {
      if (this.used[each] === 1) throw this.file.corruptionAt(this.offsetOf(each), `its trees name page ${each} twice`);
      this.used[each] = 1;
    }
    const target = Buffer.alloc(count * this.head.pageBytes);
    if (this.file.read(target, offset) < target.length)
      throw this.corruptionIn(number, 'it is beyond the end of the file');
    if (wordAt(target, 0) !== number || (target[18]! & 0x0f) !== kind) {
      throw this.corruptionIn(number, `it is no ${NAME[kind] ?? ''} page`);
    }
    if (wordAt(target, 8) > this.head.transaction)
      throw this.corruptionIn(number, 'it is newer than the newest transaction');
    return target;
  }

  private offsetOf(number: number): number {
    return number * this.head.pageBytes;
  }

  private corruptionIn(number: number, what: string): Error {
    return this.file.corruptionAt(this.offsetOf(number), `page ${number} of its tree of ${this.tree.name}: ${what}`);
  }
}

const WORDS: Record<string, string> = {
  branchPages: 'branch pages',
  leafPages: 'leaf pages',
  overflowPages: 'overflow pages',
  entries: 'entries',
};
const NAME: Record<number, string> = { [PAGE.branch]: 'branch', [PAGE.leaf]: 'leaf', [PAGE.overflow]: 'overflow' };

/** Branch or leaf page of the LMDB file. For speed, 16-bit fields are read through a `Uint16Array`. */
class Page {
  readonly count: number;
  private readonly words: Uint16Array;

  constructor(
    readonly number: number,
    private readonly bytes: Buffer,
  ) {
    this.words = new Uint16Array(bytes.buffer, bytes.byteOffset, bytes.length / 2);
    this.count = this.words[10]! >> 1;
  }

  place(index: number): number {
    return this.words[HEADER_BYTES / 2 + index]! + HEADER_BYTES;
  }

  key(index: number): Buffer {
    const at = this.place(index) + NODE_BYTES;
    return this.bytes.subarray(at, at + this.words[at / 2 - 1]!);
  }

  child(index: number): number {
    return this.bytes.readUIntLE(this.place(index), 6);
  }

  valueBytes(index: number): number {
    return this.bytes.readUInt32LE(this.place(index));
  }

  isInOverflow(index: number): boolean {
    return this.words[this.place(index) / 2 + 2] === IN_OVERFLOW;
  }

  /** Returns the value of the entry at `index` on this page. For a value stored in overflow pages, returns the reference to those pages. */
  value(index: number): Buffer {
    const place = this.place(index);
    const at = place + NODE_BYTES + this.words[place / 2 + 3]!;
    return this.bytes.subarray(at, at + (this.isInOverflow(index) ? OVERFLOW_BYTES : this.valueBytes(index)));
  }

  /**
   * Checks the positions and sizes of the nodes on this page. Must be called before the nodes are read.
   * @returns a description of the first error, or undefined
   */
  findWrong(kind: number): string | undefined {
    const { words, bytes } = this;
    const size = bytes.length;
    const listBytes = words[10]!;
    const begin = words[11]! + HEADER_BYTES;
    if (listBytes % 2 !== 0 || listBytes === 0 || HEADER_BYTES + listBytes > begin || begin > size) {
      return 'its list of nodes does not fit into the page';
    }
    let used = 0;
    for (let index = 0; index < this.count; index++) {
      const node = this.place(index);
      if (node % 2 !== 0 || node < begin || node + NODE_BYTES > size) return `its node ${index} is not within the page`;
      const word = node / 2;
      let length = NODE_BYTES + words[word + 3]!;
      if (kind === PAGE.leaf) {
        const flags = words[word + 2]!;
        if (flags > IN_OVERFLOW) return `its node ${index} is of an unknown kind`;
        length += flags === IN_OVERFLOW ? OVERFLOW_BYTES : words[word]! + words[word + 1]! * 65_536;
      }
      if (node + length > size) return `its node ${index} is not within the page`;
      used += length + (length % 2);
    }
    return used === size - begin ? undefined : 'its nodes do not fill the page';
  }

  /**
   * Checks that this page's keys are ascending and within the bounds set by the parent page. Skips the first key of a branch page, which is
   * unused.
   * @returns a description of the first error, or undefined
   */
  findDisorder(start: Buffer | undefined, end: Buffer | undefined): string | undefined {
    const first = this.firstKey;
    if (first >= this.count) return undefined;
    if (start !== undefined && this.compareKey(first, start) < 0) return MISPLACED_KEYS;
    if (end !== undefined && this.compareKey(this.count - 1, end) >= 0) return MISPLACED_KEYS;
    for (let index = first + 1; index < this.count; index++) {
      if (!this.ascends(index)) return `its key ${index} is out of order`;
    }
    return undefined;
  }

  private compareKey(index: number, other: Buffer): number {
    const at = this.place(index) + NODE_BYTES;
    return this.bytes.compare(other, 0, other.length, at, at + this.words[at / 2 - 1]!);
  }

  private ascends(index: number): boolean {
    const { bytes, words } = this;
    const before = this.place(index - 1) + NODE_BYTES;
    const after = this.place(index) + NODE_BYTES;
    const beforeBytes = words[before / 2 - 1]!;
    const afterBytes = words[after / 2 - 1]!;
    const common = Math.min(beforeBytes, afterBytes);
    for (let at = 0; at < common; at++) {
      const difference = bytes[after + at]! - bytes[before + at]!;
      if (difference !== 0) return difference > 0;
    }
    return beforeBytes < afterBytes;
  }

  /**
   * Checks the order of a page's integer keys. Only the freelist tree has such keys; `findDisorder` handles the others.
   * @returns a description of the first error, or undefined
   */
  findIntegerDisorder(start: Buffer | undefined, end: Buffer | undefined): string | undefined {
    let before = start === undefined ? 0 : wordAt(start, 0) - 1;
    for (let index = this.firstKey; index < this.count; index++) {
      const key = this.key(index);
      if (key.length !== 8 || wordAt(key, 0) <= before) return `its key ${index} is out of order`;
      before = wordAt(key, 0);
    }
    return end !== undefined && before >= wordAt(end, 0) ? MISPLACED_KEYS : undefined;
  }

  private get firstKey(): number {
    return (this.words[9]! & PAGE.branch) === 0 ? 0 : 1;
  }
}

const MISPLACED_KEYS = 'its keys are outside the range that its parent page assigns';
