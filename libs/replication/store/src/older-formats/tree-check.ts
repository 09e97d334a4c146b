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

export interface TreeVisitor {
  /** Called before a page is checked. For a large value that spans several pages, `count` is the number of pages. */
  page(number: number, count: number): void;
  /** Called for every value. The buffer is valid only during the call. */
  value?(value: Buffer): void;
}

/** Validates the type, position and key order of every page in an LMDB tree. Reading a corrupt page through LMDB could crash the process. */
export class TreeCheck {
  private readonly counts = { branchPages: 0, leafPages: 0, overflowPages: 0, entries: 0 };
  private readonly leafPage: Page;
  private overflow = Buffer.alloc(0);
  private readonly fileBytes: number;

  constructor(
    private readonly file: LmdbFile,
    private readonly head: Head,
    private readonly tree: Tree,
    private readonly visitor: TreeVisitor,
  ) {
    this.leafPage = new Page(head.pageBytes);
    this.fileBytes = file.size;
  }

  /**
   * Checks the tree incrementally, yielding after each leaf.
   * @throws {SynodError} `corrupt`, with file and offset
   */
  *steps(): Generator<void> {
    const { root, depth } = this.tree;
    if (root === undefined) return;
    if (depth === 0)
      throw this.file.corruptionAt(this.head.offset, `its tree of ${this.tree.name} has a root but no depth`);
    yield* this.below(root, depth, {});
  }

  /**
   * Verifies the page and entry counts in the file header. All leaves must have been checked first.
   * @throws {SynodError} `corrupt` if a count is wrong
   */
  checkCounts(): void {
    for (const [what, count] of Object.entries(this.counts)) {
      const expected = this.tree[what as keyof typeof this.counts];
      if (expected === count) continue;
      throw this.file.corruptionAt(
        this.head.offset,
        `its tree of ${this.tree.name} has ${count} ${WORDS[what]!}, not ${expected}`,
      );
    }
  }

  private *below(number: number, depth: number, bounds: Bounds): Generator<void> {
    if (depth === 1) {
      this.leaf(number, bounds);
      yield;
      return;
    }
    const page = new Page(this.head.pageBytes);
    this.load(page, number, PAGE.branch, bounds);
    this.counts.branchPages++;
    let end = bounds.start;
    for (let index = 0; index < page.count; index++) {
      const start = end;
      end = index + 1 < page.count ? page.key(index + 1) : bounds.end;
      yield* this.below(page.child(index), depth - 1, { start, end });
    }
  }

  private leaf(number: number, bounds: Bounds): void {
    const page = this.leafPage;
    this.load(page, number, PAGE.leaf, bounds);
    this.counts.leafPages++;
    this.counts.entries += page.count;
    const { visitor } = this;
    for (let index = 0; index < page.count; index++) {
      if (page.isInOverflow(index)) this.readOverflow(page, index);
      if (visitor.value === undefined) continue;
      const value = page.isInOverflow(index)
        ? this.overflow.subarray(HEADER_BYTES, HEADER_BYTES + page.valueBytes(index))
        : page.value(index);
      visitor.value(value);
    }
  }

  private readOverflow(page: Page, index: number): void {
    const { pageBytes } = this.head;
    const named = page.value(index);
    const number = wordAt(named, 0);
    const count = wordAt(named, 16);
    const bytes = page.valueBytes(index);
    // An overflow may have more pages than its value needs. LMDB keeps the pages if a value becomes shorter within one transaction.
    if (count < Math.ceil((HEADER_BYTES + bytes) / pageBytes) || count > this.head.lastPage) {
      throw this.corruptionIn(page.number, `its node ${index} has ${count} pages for ${bytes} bytes`);
    }
    // Read the whole value only if the visitor needs it. Otherwise read only the page header, because most of a file consists of values.
    const wanted = this.visitor.value === undefined ? HEADER_BYTES : count * pageBytes;
    if (this.overflow.length < wanted) this.overflow = Buffer.alloc(wanted);
    const target = this.overflow.subarray(0, wanted);
    this.read(target, number, count, PAGE.overflow);
    if (target.readUInt32LE(20) !== count) throw this.corruptionIn(number, `its header does not name ${count} pages`);
    this.counts.overflowPages += count;
  }

  private load(page: Page, number: number, kind: number, { start, end }: Bounds): void {
    this.read(page.bytes, number, 1, kind);
    const wrong =
      page.findWrong(number, kind) ??
      (this.tree.name === 'data' ? page.findDisorder(start, end) : page.findIntegerDisorder(start, end));
    if (wrong !== undefined) throw this.corruptionIn(number, wrong);
  }

  private read(target: Buffer, number: number, count: number, kind: number): void {
    const offset = this.offsetOf(number);
    if (number < 2 || number + count - 1 > this.head.lastPage) {
      throw this.file.corruptionAt(offset, `its tree of ${this.tree.name} names page ${number}, which does not exist`);
    }
    if (offset + count * this.head.pageBytes > this.fileBytes)
      throw this.corruptionIn(number, 'it is beyond the end of the file');
    this.visitor.page(number, count);
    if (this.file.read(target, offset) < target.length)
      throw this.corruptionIn(number, 'it is beyond the end of the file');
    if (wordAt(target, 0) !== number || (target[18]! & 0x0f) !== kind) {
      throw this.corruptionIn(number, `it is no ${NAME[kind] ?? ''} page`);
    }
    if (wordAt(target, 8) > this.head.transaction)
      throw this.corruptionIn(number, 'it is newer than the newest transaction');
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
  readonly bytes: Buffer;
  private readonly words: Uint16Array;
  number = 0;
  count = 0;

  constructor(size: number) {
    const memory = new ArrayBuffer(size);
    this.bytes = Buffer.from(memory);
    this.words = new Uint16Array(memory);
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
  findWrong(number: number, kind: number): string | undefined {
    const { words, bytes } = this;
    const size = bytes.length;
    const listBytes = words[10]!;
    const begin = words[11]! + HEADER_BYTES;
    if (listBytes % 2 !== 0 || listBytes === 0 || HEADER_BYTES + listBytes > begin || begin > size) {
      return 'its list of nodes does not fit into the page';
    }
    this.number = number;
    this.count = listBytes / 2;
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
