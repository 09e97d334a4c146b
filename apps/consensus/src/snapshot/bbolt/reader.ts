import { type Entry, SynodError } from '@synod/runtime';
import {
  BUCKET_BYTES,
  decodeMeta,
  ELEMENT_BYTES,
  HEAD_BYTES,
  IS_BUCKET,
  type Meta,
  PAGE_KIND,
  type PageNumber,
} from './page';

export interface DatabaseFile {
  /** File name to show in error messages. */
  readonly name: string;
  readonly size: number;
  /** Reads bytes of the file. Returns fewer bytes at the end of the file. */
  read(offset: number, size: number): Buffer;
}

/** Possible offsets of bbolt's second meta page, one for each supported page size. */
const SECOND_META_AT = [512, 1_024, 2_048, 4_096, 8_192, 16_384, 32_768, 65_536];
const META_READ_BYTES = 128;
/** Maximum B-tree depth. Guards against cycles in a corrupt file. */
const DEPTH_MAX = 32;

interface Element extends Entry {
  /** In a leaf page, the element's flags. In a branch page, the child's page number. */
  readonly number: number;
}

interface Node {
  readonly kind: 'leaf' | 'branch';
  readonly elements: readonly Element[];
}

/** Reads the buckets of a bbolt database. Checks the structure of each page before it returns the records of the page. */
export class DatabaseReader {
  private readonly meta: Meta;
  /** Maps each bucket name to the bucket's entry in the root tree. Sorted by name. */
  private readonly buckets = new Map<string, Buffer>();

  /**
   * Opens a bbolt database and reads its list of buckets.
   * @throws {SynodError} `corrupt` if the file is damaged or truncated
   */
  constructor(private readonly file: DatabaseFile) {
    this.meta = newestMeta(file);
    const missing = this.meta.pageBytes * this.meta.pageCount - file.size;
    if (missing > 0) throw corrupt(file, file.size, `the file ends here, ${missing} bytes are missing`);
    for (const page of this.leaves(this.meta.root)) {
      for (const { key, value, number } of page) if (number === IS_BUCKET) this.buckets.set(key.toString(), value);
    }
  }

  get bucketNames(): string[] {
    return [...this.buckets.keys()];
  }

  /**
   * Yields the records of a bucket in the order of their keys, page by page. A missing bucket has no records.
   * @throws {SynodError} `corrupt`
   */
  *records(bucket: string): Generator<readonly Entry[]> {
    const value = this.buckets.get(bucket);
    if (value === undefined) return;
    const root = value.length < BUCKET_BYTES ? 0 : Number(value.readBigUInt64LE(0));
    if (root === 0) yield this.decode(value.subarray(BUCKET_BYTES), this.offsetOf(this.meta.root)).elements;
    else yield* this.leaves(root);
  }

  /** Yields the elements of a tree's leaves. Checks that the keys are in order. */
  private *leaves(root: PageNumber): Generator<readonly Element[]> {
    let last: Buffer | undefined;
    for (const { number, elements } of this.leafPages(root, 1)) {
      for (const { key } of elements) {
        if (last !== undefined && Buffer.compare(last, key) >= 0) {
          throw corrupt(this.file, this.offsetOf(number), 'the keys are out of order');
        }
        last = key;
      }
      yield elements;
    }
  }

  private *leafPages(number: PageNumber, depth: number): Generator<Node & { readonly number: PageNumber }> {
    if (depth > DEPTH_MAX) throw corrupt(this.file, this.offsetOf(number), 'a tree is too deep');
    const node = this.node(number);
    if (node.kind === 'leaf') yield { ...node, number };
    else for (const child of node.elements) yield* this.leafPages(child.number, depth + 1);
  }

  private node(number: PageNumber): Node {
    const { pageBytes, pageCount } = this.meta;
    const offset = this.offsetOf(number);
    if (number >= pageCount) throw corrupt(this.file, offset, 'a page is outside the database');
    const first = this.file.read(offset, pageBytes);
    if (first.length < pageBytes || Number(first.readBigUInt64LE(0)) !== number) {
      throw corrupt(this.file, offset, 'a page has a wrong number');
    }
    const pages = 1 + first.readUInt32LE(12);
    if (number + pages > pageCount) throw corrupt(this.file, offset, 'a page is outside the database');
    return this.decode(pages === 1 ? first : this.file.read(offset, pages * pageBytes), offset);
  }

  private decode(page: Buffer, offset: number): Node {
    const kind = page.length < HEAD_BYTES ? 0 : page.readUInt16LE(8);
    if (kind !== PAGE_KIND.leaf && kind !== PAGE_KIND.branch)
      throw corrupt(this.file, offset, 'a page is of an unexpected kind');
    const count = page.readUInt16LE(10);
    if (HEAD_BYTES + count * ELEMENT_BYTES > page.length)
      throw corrupt(this.file, offset, 'a page has too many elements');
    const elements = Array.from({ length: count }, (_, index): Element => {
      const at = HEAD_BYTES + index * ELEMENT_BYTES;
      const isLeaf = kind === PAGE_KIND.leaf;
      const sizes = isLeaf ? at + 4 : at;
      const keyAt = at + page.readUInt32LE(sizes);
      const valueAt = keyAt + page.readUInt32LE(sizes + 4);
      const end = isLeaf ? valueAt + page.readUInt32LE(sizes + 8) : valueAt;
      if (end > page.length) throw corrupt(this.file, offset, 'an element reaches beyond its page');
      const number = isLeaf ? page.readUInt32LE(at) : Number(page.readBigUInt64LE(at + 8));
      return { key: page.subarray(keyAt, valueAt), value: page.subarray(valueAt, end), number };
    });
    return { kind: kind === PAGE_KIND.leaf ? 'leaf' : 'branch', elements };
  }

  private offsetOf(number: PageNumber): number {
    return number * this.meta.pageBytes;
  }
}

/** Reads both meta pages, and returns the newest valid one. A crash may have damaged one of the two. */
function newestMeta(file: DatabaseFile): Meta {
  const metas = [0, ...SECOND_META_AT].flatMap((offset) => {
    const meta = decodeMeta(file.read(offset, META_READ_BYTES));
    return meta !== undefined && (offset === 0 || offset === meta.pageBytes) ? [meta] : [];
  });
  const [newest] = metas.sort((a, b) => b.transaction - a.transaction);
  if (newest === undefined) {
    throw new SynodError('corrupt', `${file.name} is no bbolt database, or its first two pages are damaged`);
  }
  return newest;
}

function corrupt({ name }: DatabaseFile, offset: number, detail: string): SynodError {
  return new SynodError('corrupt', `${name} is corrupt at offset ${offset}: ${detail}`);
}
