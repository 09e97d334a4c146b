import type { Entry } from '@synod/runtime';
import {
  BUCKET_BYTES,
  ELEMENT_BYTES,
  encodeMeta,
  HEAD_BYTES,
  IS_BUCKET,
  PAGE_KIND,
  type PageNumber,
  writeHead,
} from './page';

const PAGE_BYTES = 4_096;
const META_PAGES = 2;
/**
 * Target size of a B+tree node, in bytes. When a record does not fit, the rest of the node stays empty. Large nodes make this unused space
 * a smaller share of the file.
 */
const NODE_BYTES = 8 * PAGE_BYTES;

export interface Bucket {
  readonly name: string;
  /** Reads the bucket's records in the order of their keys, page by page. */
  readonly records: () => AsyncIterable<readonly Entry[]>;
}

/**
 * Returns the meta pages that start a bbolt file.
 * @param bodyBytes total size of the pages from `databaseBody`
 */
export function databaseStart(bodyBytes: number): Buffer {
  const pageCount = META_PAGES + bodyBytes / PAGE_BYTES;
  const meta = { pageBytes: PAGE_BYTES, root: pageCount - 1, pageCount };
  return Buffer.concat([encodeMeta(0, { ...meta, transaction: 0 }), encodeMeta(1, { ...meta, transaction: 1 })]);
}

/**
 * Yields all pages of a bbolt file except the leading meta pages. Keeps only a few pages in memory. The meta pages contain the page count,
 * so callers make two passes: one to count the pages, and one to write them.
 * @param buckets buckets of the database, sorted by name
 */
export async function* databaseBody(buckets: readonly Bucket[]): AsyncGenerator<Buffer> {
  const pages = new PageWriter();
  const roots = new TreeWriter(pages);
  for (const { name, records } of buckets) {
    const tree = new TreeWriter(pages);
    for await (const page of records()) {
      for (const { key, value } of page) tree.add({ key, value, number: 0 });
      yield pages.take();
    }
    const value = Buffer.alloc(BUCKET_BYTES);
    value.writeBigUInt64LE(BigInt(tree.finish()), 0);
    roots.add({ key: Buffer.from(name), value, number: IS_BUCKET });
  }
  // The root page of the database is its last page.
  roots.finish();
  yield pages.take();
}

interface Element {
  readonly key: Buffer;
  readonly value: Buffer;
  /** In a leaf page, the element's flags. In a branch page, the child's page number. */
  readonly number: number;
}

/** B+tree node that is still being filled. */
interface OpenNode {
  elements: Element[];
  /** Size of the B+tree node, in bytes. */
  size: number;
}

/** Builds a B+tree from sorted elements, from the leaves to the root. Writes each node as soon as it is full. */
class TreeWriter {
  /** Node that is currently being filled at each level of the tree. Level 0 is the leaf level. */
  private readonly levels: OpenNode[] = [{ elements: [], size: HEAD_BYTES }];

  constructor(private readonly pages: PageWriter) {}

  add(element: Element): void {
    this.addTo(0, element);
  }

  /** Writes the remaining tree nodes and returns the page number of the root. */
  finish(): PageNumber {
    for (let level = 0; ; level++) {
      if (level === this.levels.length - 1) return this.write(level);
      this.close(level);
    }
  }

  private addTo(level: number, element: Element): void {
    const node = (this.levels[level] ??= { elements: [], size: HEAD_BYTES });
    const size = ELEMENT_BYTES + element.key.length + element.value.length;
    if (node.elements.length > 0 && node.size + size > NODE_BYTES) this.close(level);
    node.elements.push(element);
    node.size += size;
  }

  /** Writes the current B+tree node at `level` and links it into its parent. */
  private close(level: number): void {
    const key = this.levels[level]?.elements[0]?.key ?? NOTHING;
    this.addTo(level + 1, { key, value: NOTHING, number: this.write(level) });
  }

  private write(level: number): PageNumber {
    const node = this.levels[level]!;
    const number = this.pages.write(level === 0 ? 'leaf' : 'branch', node);
    node.elements = [];
    node.size = HEAD_BYTES;
    return number;
  }
}

/** Encodes the pages of a database one after the other. */
class PageWriter {
  private next: PageNumber = META_PAGES;
  private written: Buffer[] = [];

  /** Returns the bytes of all pages that were written since the last call. */
  take(): Buffer {
    const bytes = Buffer.concat(this.written);
    this.written = [];
    return bytes;
  }

  write(kind: 'leaf' | 'branch', { elements, size }: Readonly<OpenNode>): PageNumber {
    const count = Math.ceil(size / PAGE_BYTES);
    const page = Buffer.allocUnsafe(count * PAGE_BYTES).fill(0, size);
    const number = this.next;
    this.next += count;
    writeHead(page, number, PAGE_KIND[kind], elements.length, count - 1);
    let at = HEAD_BYTES;
    let dataAt = HEAD_BYTES + elements.length * ELEMENT_BYTES;
    for (const { key, value, number: flagsOrChild } of elements) {
      if (kind === 'leaf') {
        page.writeUInt32LE(flagsOrChild, at);
        page.writeUInt32LE(dataAt - at, at + 4);
        page.writeUInt32LE(key.length, at + 8);
        page.writeUInt32LE(value.length, at + 12);
      } else {
        page.writeUInt32LE(dataAt - at, at);
        page.writeUInt32LE(key.length, at + 4);
        page.writeBigUInt64LE(BigInt(flagsOrChild), at + 8);
      }
      at += ELEMENT_BYTES;
      dataAt += key.copy(page, dataAt);
      dataAt += value.copy(page, dataAt);
    }
    this.written.push(page);
    return number;
  }
}

const NOTHING = Buffer.alloc(0);
