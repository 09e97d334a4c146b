/**
 * Pages of a bbolt database, the file format of etcd. A database is a sequence of pages of equal size. An element that is too large for one
 * page continues on the following pages. All numbers are little-endian.
 *
 * | part of a page | content |
 * | --- | --- |
 * | header, 16 bytes | page number (u64), kind (u16), element count (u16), overflow page count (u32) |
 * | leaf element, 16 bytes | flags (u32), key offset (u32), key size (u32), value size (u32) |
 * | branch element, 16 bytes | key offset (u32), key size (u32), child page number (u64) |
 * | data | keys and values; a key offset is relative to the start of its element |
 *
 * Pages 0 and 1 are meta pages. Each contains a `Meta`; the newer one is valid. All other pages are the nodes of B+trees. The root tree
 * maps each bucket name to the bucket's root page number (u64) and a counter (u64). Page number 0 marks a small inline bucket, whose only
 * page is stored directly after the counter.
 *
 * Source: the documentation of go.etcd.io/bbolt.
 */
export const HEAD_BYTES = 16;
export const ELEMENT_BYTES = 16;
export const PAGE_KIND = { branch: 1, leaf: 2, meta: 4 } as const;
/** Flag that marks an element of a bbolt page as a bucket. */
export const IS_BUCKET = 1;
/** Size of a bbolt bucket header in bytes, excluding any inline page. */
export const BUCKET_BYTES = 16;

export type PageNumber = number;

export interface Meta {
  readonly pageBytes: number;
  readonly root: PageNumber;
  /** Number of pages that the database uses. The file can be longer. */
  readonly pageCount: number;
  readonly transaction: number;
}

const MAGIC = 0xed0cdaed;
const VERSION = 2;
/** Sentinel page id meaning that the file stores no freelist. bbolt then finds the free pages by scanning the file. */
const NO_FREE_LIST = 0xffff_ffff_ffff_ffffn;
const META_BYTES = 64;
const CHECKED_BYTES = 56;

export function writeHead(page: Buffer, number: PageNumber, kind: number, count: number, furtherPages: number): void {
  page.writeBigUInt64LE(BigInt(number), 0);
  page.writeUInt16LE(kind, 8);
  page.writeUInt16LE(count, 10);
  page.writeUInt32LE(furtherPages, 12);
}

export function encodeMeta(number: PageNumber, { pageBytes, root, pageCount, transaction }: Meta): Buffer {
  const page = Buffer.alloc(pageBytes);
  writeHead(page, number, PAGE_KIND.meta, 0, 0);
  const fields = page.subarray(HEAD_BYTES, HEAD_BYTES + META_BYTES);
  fields.writeUInt32LE(MAGIC, 0);
  fields.writeUInt32LE(VERSION, 4);
  fields.writeUInt32LE(pageBytes, 8);
  fields.writeBigUInt64LE(BigInt(root), 16);
  fields.writeBigUInt64LE(NO_FREE_LIST, 32);
  fields.writeBigUInt64LE(BigInt(pageCount), 40);
  fields.writeBigUInt64LE(BigInt(transaction), 48);
  fields.writeBigUInt64LE(fnv1a64(fields.subarray(0, CHECKED_BYTES)), CHECKED_BYTES);
  return page;
}

/**
 * Decodes the start of a meta page.
 * @returns undefined if the bytes are not a valid meta page
 */
export function decodeMeta(page: Buffer): Meta | undefined {
  const fields = page.subarray(HEAD_BYTES, HEAD_BYTES + META_BYTES);
  if (fields.length < META_BYTES || fields.readUInt32LE(0) !== MAGIC || fields.readUInt32LE(4) !== VERSION) {
    return undefined;
  }
  if (fields.readBigUInt64LE(CHECKED_BYTES) !== fnv1a64(fields.subarray(0, CHECKED_BYTES))) return undefined;
  return {
    pageBytes: fields.readUInt32LE(8),
    root: Number(fields.readBigUInt64LE(16)),
    pageCount: Number(fields.readBigUInt64LE(40)),
    transaction: Number(fields.readBigUInt64LE(48)),
  };
}

/** Hashes bytes with 64-bit FNV-1a. Source: Fowler, Noll and Vo, http://www.isthe.com/chongo/tech/comp/fnv/. */
function fnv1a64(bytes: Buffer): bigint {
  let hash = 0xcbf2_9ce4_8422_2325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n);
  return hash;
}
