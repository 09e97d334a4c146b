import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { SynodError } from '@synod/runtime';

/**
 * Number that marks an LMDB file. Both file headers contain it.
 *
 * The file consists of pages of equal size. The first two pages contain the file headers. The data is in trees of pages. This code reads
 * little-endian files only. Each page of a tree begins with a page header:
 *
 * | offset | bytes | kind of page | content |
 * | --- | --- | --- | --- |
 * | 0 | 8 | all | page number |
 * | 8 | 8 | all | transaction that wrote the page |
 * | 18 | 2 | all | kind of page |
 * | 20 | 2 | branch, leaf | size of the list of node positions, in bytes |
 * | 22 | 2 | branch, leaf | offset of the first node, counted from the end of this header |
 * | 20 | 4 | overflow | number of adjacent overflow pages; only the first one has a header |
 *
 * Branch pages and leaf pages contain nodes. A node consists of a node header, a key and, in a leaf page, a value. The page header is
 * followed by a list of the positions of all nodes, 2 bytes each, in key order. The first key of a branch page is ignored. Each node header
 * contains:
 *
 * | offset | bytes | kind of page | content |
 * | --- | --- | --- | --- |
 * | 0 | 6 | branch | number of a child page |
 * | 0 | 4 | leaf | size of the value |
 * | 4 | 2 | leaf | flags |
 * | 6 | 2 | branch, leaf | size of the key |
 *
 * A value that is too large for a leaf page is stored in overflow pages. The node then contains three 8-byte numbers instead of the value:
 * first page, transaction, number of pages.
 */
const MAGIC = 0xbeefc0de;
const HEAD_BYTES = 168;
/** Size of a page header, in bytes. Some builds of lmdb-js write shorter headers (`SHORT_HEADER_BYTES`). */
export const HEADER_BYTES = 24;
const SHORT_HEADER_BYTES = 16;
export const NODE_BYTES = 8;
export const OVERFLOW_BYTES = 24;
export const PAGE = { branch: 0x01, leaf: 0x02, overflow: 0x04, meta: 0x08 } as const;
const KINDS = 0x0f;
const ADVICE = "restore this node's data folder, or replace the node";

/** B+tree in the store file. Each version of the file has two trees: one for the data, and one for the lists of free pages. */
export interface Tree {
  readonly name: 'free pages' | 'data';
  /** Number of levels of the tree; 0 if the tree is empty. */
  readonly depth: number;
  readonly branchPages: number;
  readonly leafPages: number;
  readonly overflowPages: number;
  readonly entries: number;
  /** Page number of the tree's root. Undefined if the tree is empty. */
  readonly root: number | undefined;
}

/** LMDB file header. Each of the file's two headers describes one version of the store, and LMDB uses the newer one. */
export interface Head {
  readonly offset: number;
  readonly version: number;
  readonly pageBytes: number;
  readonly free: Tree;
  readonly data: Tree;
  /** Highest page number used so far. The file may be shorter if its last pages are free. */
  readonly lastPage: number;
  readonly transaction: number;
}

/** Store file of LMDB, open for reading. */
export class LmdbFile {
  private constructor(
    readonly name: string,
    private readonly descriptor: number,
  ) {}

  /** @throws {SynodError} `corrupt` if the file does not exist */
  static open(name: string): LmdbFile {
    try {
      return new LmdbFile(name, openSync(name, 'r'));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      throw new SynodError('corrupt', `store: ${name} is missing; ${ADVICE}`);
    }
  }

  get size(): number {
    return fstatSync(this.descriptor).size;
  }

  /**
   * Reads bytes from an offset in the file until `target` is full or the file ends.
   * @returns number of bytes read
   */
  read(target: Buffer, offset: number): number {
    return readSync(this.descriptor, target, 0, target.length, offset);
  }

  /** Reports whether the file has the older format with shorter page headers, which some builds of lmdb-js write. */
  get hasShortHeaders(): boolean {
    const bytes = Buffer.alloc(4);
    return this.read(bytes, SHORT_HEADER_BYTES) === 4 && bytes.readUInt32LE() === MAGIC;
  }

  /**
   * Reads the file header at an offset.
   * @throws {SynodError} `corrupt` if there is no valid file header
   */
  head(offset: number): Head {
    const bytes = Buffer.alloc(HEAD_BYTES);
    if (this.read(bytes, offset) < HEAD_BYTES) throw this.corruptionAt(offset, 'it ends within its header');
    if ((bytes.readUInt16LE(18) & PAGE.meta) === 0 || bytes.readUInt32LE(24) !== MAGIC) {
      throw this.corruptionAt(offset, 'its header is not one of LMDB');
    }
    return {
      offset,
      version: bytes.readUInt16LE(28),
      pageBytes: bytes.readUInt32LE(48),
      free: treeAt(bytes, 48, 'free pages'),
      data: treeAt(bytes, 96, 'data'),
      lastPage: wordAt(bytes, 144),
      transaction: wordAt(bytes, 152),
    };
  }

  /** Returns the error for corrupt data at an offset in the store file. */
  corruptionAt(offset: number, what: string): SynodError {
    return new SynodError('corrupt', `store: ${this.name} is corrupt at offset ${offset}: ${what}; ${ADVICE}`);
  }

  close(): void {
    closeSync(this.descriptor);
  }
}

function treeAt(bytes: Buffer, at: number, name: Tree['name']): Tree {
  const root = bytes.readBigUInt64LE(at + 40);
  return {
    name,
    depth: bytes.readUInt16LE(at + 6),
    branchPages: wordAt(bytes, at + 8),
    leafPages: wordAt(bytes, at + 16),
    overflowPages: wordAt(bytes, at + 24),
    entries: wordAt(bytes, at + 32),
    root: root === 2n ** 64n - 1n ? undefined : Number(root),
  };
}

/** Reads an integer of 8 bytes. The result is exact only below 2^53, but no valid number in a store file is larger. */
export function wordAt(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at + 4) * 2 ** 32 + bytes.readUInt32LE(at);
}

export function kindOf(page: Buffer): number {
  return page.readUInt16LE(18) & KINDS;
}
