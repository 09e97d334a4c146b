import { ByteReader, ByteWriter, type BlockCodec, type Compression, crc32, FORMATS, SynodError } from '@synod/runtime';
import { buildFilter } from './bloom-filter';
import {
  copyBytes,
  HEADER_BYTES,
  isRemoval,
  keyLength,
  keyView,
  recordEnd,
  recordOffsets,
  valueStart,
  writeRecord,
} from './record';
import { encodeShadows, type ShadowMark } from './shadows';
import type { TableSizes } from './sizes';

// A table is a file of sorted records that never changes:
//
//   block | block | … | summary
//
//   block     records
//   summary   first key (blob) | Bloom filter (blob) | number of removals (varint) | shadowed bytes (varint) | index (blob) | shadows (blob)
//   index     one record for each block. Key: the block's last key. Value: end offset (4) | CRC-32 (4) | number of records (2)
//   shadows   records. Value: shadowed bytes up to the key (6). Optional: the first release with tables neither writes nor reads them.
//
// That is format 1. In format 2, each block is compressed with DEFLATE, and in format 3 with Zstandard. Then the summary goes on:
//
//   summary   … | format (varint) | offset in the file after each block (blob, 4 bytes each)
//
// The offsets in its index count the bytes before compression. The checksums cover the bytes in the file.
//
// A checksum never lies beside the bytes that it covers. The manifest holds that of each summary, and the summary holds those of the blocks.
// So a block that is intact in itself, but old or in the wrong place, is found too. Source: Bonwick et al., "The Zettabyte File System", 2003.

const FORMAT_OF: Readonly<Record<BlockCodec, number>> = { deflate: 2, zstd: FORMATS.table };

export const INDEX_VALUE = { end: 0, checksum: 4, count: 8, bytes: 10 } as const;
/** Minimum ratio of a block's size to the length of its key in the index. It keeps the index small if keys are long. */
const BLOCK_BYTES_PER_KEY_BYTE = 64;
/** Initial size of a builder's buffer. After three times growing eightfold, it holds a full table and its last record. */
const FIRST_DATA_BYTES = 10 << 10;
/** Room for a full table and its last record, in tables. */
const FULL_ROOM = 1.25;
/** Number of shadow marks for garbage of the size of a table. */
const MARKS_PER_TABLE = 16;

/** Location and checksum of a table's summary. */
export interface Seal {
  /** Size of all blocks in the file, which is the offset of the summary. */
  readonly dataBytes: number;
  readonly summaryBytes: number;
  readonly checksum: number;
}

/** Part of a table that stays in memory. */
export interface Summary {
  readonly firstKey: Buffer;
  readonly filter: Buffer;
  readonly removalCount: number;
  /** Estimated size of the records in older tables that this table's records replace or remove. */
  readonly shadowedBytes: number;
  readonly index: Buffer;
  readonly shadows: Buffer | undefined;
  /** Codec of a compressed table, and the offset in the file after each block. */
  readonly stored: { readonly codec: BlockCodec; readonly ends: Buffer } | undefined;
}

export function decodeSummary(bytes: Buffer): Summary {
  const reader = new ByteReader(bytes, 'the summary of a table');
  return {
    firstKey: reader.blob(),
    filter: reader.blob(),
    removalCount: reader.varint(),
    shadowedBytes: reader.varint(),
    index: reader.blob(),
    shadows: reader.isAtEnd ? undefined : reader.blob(),
    stored: reader.isAtEnd ? undefined : readStored(reader),
  };
}

function readStored(reader: ByteReader): Summary['stored'] {
  const format = reader.varint();
  const codec = (Object.keys(FORMAT_OF) as BlockCodec[]).find((each) => FORMAT_OF[each] === format);
  if (codec === undefined) throw new SynodError('corrupt', `its format ${format} is unknown`);
  return { codec, ends: reader.blob() };
}

/** Contents of a table file. */
export interface TableImage {
  readonly data: Buffer;
  readonly summary: Buffer;
  readonly seal: Seal;
  /** Hashes of the keys, in their order. */
  readonly hashes: readonly number[];
}

/** Converts a table of format 1 to the format of a codec. */
export async function compressTable(
  plain: TableImage,
  compression: Compression,
  codec: BlockCodec,
): Promise<TableImage> {
  const head = Buffer.from(plain.summary);
  const { index } = decodeSummary(head);
  const values = Array.from(recordOffsets(index, 0, index.length), (at) => valueStart(index, at));
  const { bytes: data, ends } = await compression.compress(
    {
      bytes: plain.data,
      ends: values.map((at) => index.readUInt32LE(at + INDEX_VALUE.end)),
    },
    codec,
  );
  const storedEnds = Buffer.alloc(4 * ends.length);
  for (const [block, end] of ends.entries()) {
    storedEnds.writeUInt32LE(end, 4 * block);
    index.writeUInt32LE(
      crc32(data.subarray(ends[block - 1] ?? 0, end)),
      (values[block] as number) + INDEX_VALUE.checksum,
    );
  }
  return imageOf(data, new ByteWriter().raw(head).varint(FORMAT_OF[codec]).blob(storedEnds).finish(), plain.hashes);
}

function imageOf(data: Buffer, summary: Buffer, hashes: readonly number[]): TableImage {
  return {
    data,
    summary,
    hashes,
    seal: { dataBytes: data.length, summaryBytes: summary.length, checksum: crc32(summary) },
  };
}

/** Builds one table in memory, from records in ascending order. */
export class TableBuilder {
  private data = Buffer.allocUnsafeSlow(FIRST_DATA_BYTES);
  /** Latest records, which are not copied yet. Records that are neighbours in their source are copied in one call. */
  private readonly waiting: { bytes: Buffer; start: number; end: number } = { bytes: this.data, start: 0, end: 0 };
  private readonly blocks: { lastAt: number; end: number; count: number }[] = [];
  private readonly hashes: number[] = [];
  private blockStart = 0;
  private removalCount = 0;
  /** Estimated size of the older records that these records hide. */
  private shadowedBytes = 0;
  /** Shadow marks, with the offsets of their records. The last one moves on until it stands for enough garbage. */
  private readonly marks: { at: number; bytes: number }[] = [];
  /** Value of `shadowedBytes` at which the last mark is complete. */
  private markEnd = 0;
  /** Size of the records so far. */
  size = 0;

  /** @param expectedBytes probable size of the records that are left to write. A good guess saves copies and memory. */
  constructor(
    private readonly sizes: Pick<TableSizes, 'blockBytes' | 'tableBytes'>,
    private readonly expectedBytes = 0,
  ) {}

  /** Adds a record, with the hash of its key and the size of the older record that it hides. Its bytes must not change until `finish`. */
  add(bytes: Buffer, at: number, hash: number, shadowedBytes: number): void {
    if (shadowedBytes > 0) this.markShadow(shadowedBytes);
    const end = recordEnd(bytes, at);
    const { waiting } = this;
    if (waiting.bytes !== bytes || waiting.end !== at) {
      this.copyWaiting();
      waiting.bytes = bytes;
      waiting.start = at;
    }
    waiting.end = end;
    this.hashes.push(hash);
    if (isRemoval(bytes, at)) this.removalCount++;

    const lastAt = this.size;
    this.size += end - at;
    const block = this.blocks[this.blocks.length - 1];
    const limit = Math.max(this.sizes.blockBytes, BLOCK_BYTES_PER_KEY_BYTE * keyLength(bytes, at));
    if (block === undefined || this.size - this.blockStart > limit) {
      this.blockStart = lastAt;
      this.blocks.push({ lastAt, end: this.size, count: 1 });
    } else {
      block.lastAt = lastAt;
      block.end = this.size;
      block.count++;
    }
  }

  finish(): TableImage {
    this.copyWaiting();
    const data = this.data.subarray(0, this.size);
    const summary = new ByteWriter()
      .blob(keyView(data, 0))
      .blob(buildFilter(this.hashes))
      .varint(this.removalCount)
      .varint(Math.min(this.shadowedBytes, 2 ** 32 - 1))
      .blob(this.indexOf(data))
      .blob(encodeShadows(this.marks.map(({ at, bytes }): ShadowMark => ({ key: keyView(data, at), bytes }))))
      .finish();
    return imageOf(data, summary, this.hashes);
  }

  private markShadow(bytes: number): void {
    if (this.shadowedBytes < this.markEnd) this.marks.pop();
    else this.markEnd = this.shadowedBytes + this.sizes.tableBytes / MARKS_PER_TABLE;
    this.shadowedBytes += bytes;
    this.marks.push({ at: this.size, bytes: this.shadowedBytes });
  }

  private copyWaiting(): void {
    const { bytes, start, end } = this.waiting;
    const filled = this.size - (end - start);
    if (this.size > this.data.length) {
      const fullBytes = Math.ceil(FULL_ROOM * this.sizes.tableBytes);
      const wanted = this.size <= this.expectedBytes ? this.expectedBytes : 8 * this.data.length;
      const grown = Buffer.allocUnsafeSlow(Math.max(this.size, Math.min(wanted, fullBytes)));
      this.data.copy(grown, 0, 0, filled);
      this.data = grown;
    }
    copyBytes(bytes, start, end, this.data, filled);
  }

  private indexOf(data: Buffer): Buffer {
    const entryBytes = HEADER_BYTES + INDEX_VALUE.bytes;
    const index = Buffer.alloc(this.blocks.reduce((sum, { lastAt }) => sum + entryBytes + keyLength(data, lastAt), 0));
    const value = Buffer.alloc(INDEX_VALUE.bytes);
    let [at, start] = [0, 0];
    for (const { lastAt, end, count } of this.blocks) {
      value.writeUInt32LE(end, INDEX_VALUE.end);
      value.writeUInt32LE(crc32(data.subarray(start, end)), INDEX_VALUE.checksum);
      value.writeUInt16LE(count, INDEX_VALUE.count);
      at = writeRecord(index, at, keyView(data, lastAt), value);
      start = end;
    }
    return index;
  }
}
