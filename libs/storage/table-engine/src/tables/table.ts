import { compareBytes, crc32, type DiskFile, type ReadPurpose, type StoredValue } from '@synod/runtime';
import { type BlockCache, blockId } from './memory/block-cache';
import { mayContain } from './bloom-filter';
import { BlockFile, type Blocks, type FileContext } from './disk/block-file';
import type { Unpacker, Unpacking } from './disk/unpacker';
import {
  areRecords,
  compareKey,
  compareRecords,
  copyKey,
  countBelow,
  keyView,
  locateValue,
  NONE,
  recordEnd,
  recordOffsets,
  seekInBlock,
  type Span,
  valueStart,
} from './record';
import { ResidentData } from './memory/resident-data';
import { areShadows, encodeShadows, Shadows } from './shadows';
import { decodeSummary, INDEX_VALUE, type Seal, type Summary } from './table-format';

/** Buffer for the block of a point read. Such reads are synchronous, so all tables can share it. */
const scratch = Buffer.allocUnsafeSlow(16 << 10);
/** Buffer for the blocks that follow, if the point reads of a snapshot move forward through a table. Shared like `scratch`. */
const aheadScratch = Buffer.allocUnsafeSlow(256 << 10);
/** Largest step, in blocks, from one point read to the next that still counts as moving forward. */
const STEP_BLOCKS_MAX = 4;
/** Number of blocks in the first read ahead. Each further one reads twice as many, as long as they fit into the buffer. */
const AHEAD_BLOCKS_MIN = 4;
/** One point read of a scan in this many adds heat, and one of its misses enters the cache of blocks. */
const SCAN_READS_PER_USE = 16;
/** Number of shadow marks that are assumed for a table without any. */
const EVEN_MARKS = 16;

/** Identity of a snapshot. */
export interface Reader extends Unpacking {
  readonly purpose: ReadPurpose;
}

/** Parts of the store that all its tables share. */
export interface TableContext extends FileContext {
  readonly cache: BlockCache;
  readonly unpacker: Pick<Unpacker, 'noteMiss'>;
  readonly sizes: { readonly blockBytes: number };
  readonly residency: { touch(table: Table, bytes: number): void };
}

/** Verified blocks in a shared buffer, and the reader that has fetched them. A number names the table, so that no closed table stays in memory. */
interface Fetched extends Blocks {
  readonly reader: Reader;
  readonly table: number;
  readonly bytes: Buffer;
}

/** Block and offset of a record that a point read has found. The read of a neighbouring key searches on from there. */
interface Finger {
  block: number;
  at: number;
}

/** Latest single block, and the contents of `aheadScratch`. With two buffers, a read that steps back does not discard the blocks ahead. */
let latest: Fetched | undefined;
let ahead: Fetched | undefined;

/** Identity of a table in the manifest. */
export interface TableEntry extends Seal {
  readonly number: number;
}

export function tableName(number: number): string {
  return `${String(number).padStart(8, '0')}.table`;
}

/** Open table. Its index and its filter are verified like its blocks, so the answer "absent" is verified too. */
export class Table {
  readonly summary: Summary;
  readonly shadows: Shadows;
  /** Number of runs in use that contain the table. `TableFolder` counts. */
  holders = 0;
  /** Offset of the last record in the index, which has the table's last key. */
  readonly lastEntry: number;
  readonly file: BlockFile;
  /** Size of the records before compression. `entry.dataBytes` is their size on the disk. */
  readonly recordBytes: number;
  /** Memory that the table takes while it is resident. */
  readonly memoryBytes: number;
  /** Records, while they stay in memory. `Residency` sets this field and the next two. */
  resident: ResidentData | undefined;
  /** Number of recent reads. */
  heat = 0;
  /** Heat at which the table is next considered for a load. */
  reviewHeat = 0;
  /** Offset of the record that last added heat. */
  private touchedAt = -Infinity;
  /** Number of the point reads of scans, and of those that have decompressed a block. */
  private scanReads = 0;
  private scanMisses = 0;
  /** Offset of each block's record in the index. */
  private readonly entries: Int32Array;
  /** Places of the latest point reads in two different blocks. Garbage collection reads two key ranges in turns. */
  private finger: Finger = { block: -1, at: 0 };
  private otherFinger: Finger = { block: -1, at: 0 };

  /** @throws {SynodError} `corrupt` if the summary is malformed or does not match the manifest */
  constructor(
    readonly entry: TableEntry,
    summary: Buffer,
    file: DiskFile,
    private readonly context: TableContext,
  ) {
    const { faults } = context;
    this.verifySummary(summary);
    this.summary = faults.decoding(this.name, () => decodeSummary(summary));
    const { index, shadows } = this.summary;
    const isWhole =
      areRecords(index, 0, index.length, INDEX_VALUE.bytes) && (shadows === undefined || areShadows(shadows));
    this.entries = recordOffsets(index, 0, isWhole ? index.length : 0);
    this.file = new BlockFile(this.name, file, this.summary, this.entries, context);
    if (!isWhole || !this.file.fills(entry.dataBytes)) throw faults.corrupt(`the index of ${this.name} is malformed`);
    this.recordBytes = this.startOf(this.blockCount);
    const keyCount = this.entries.reduce((sum, _, block) => sum + this.countOf(block), 0);
    this.memoryBytes = ResidentData.sizeFor(this.recordBytes, keyCount);
    this.lastEntry = this.entries.at(-1) as number;
    this.shadows = new Shadows(shadows ?? this.evenShadows());
  }

  get name(): string {
    return tableName(this.entry.number);
  }

  get lastKey(): Buffer {
    return keyView(this.summary.index, this.lastEntry);
  }

  get blockCount(): number {
    return this.entries.length;
  }

  /**
   * Points `into` at a key's value. Returns false if the table removes the key, undefined if the table does not have the key.
   * @param reader identity of a snapshot. Its consecutive reads from one block fetch and verify the block once. If its reads move forward
   * through the table, the blocks ahead are fetched together.
   */
  locate(key: Uint8Array, hash: number, into: StoredValue, reader?: Reader): boolean | undefined {
    const { resident } = this;
    const found = resident?.find(key, hash);
    if (resident !== undefined && found !== undefined) {
      if (found === NONE) return undefined;
      this.touchRecord(found, recordEnd(resident.bytes, found) - found, reader);
      return locateValue(resident.bytes, found, into);
    }
    const block = this.blockWith(key, hash);
    if (block === undefined) return undefined;
    const bytes = this.readBlock(block, reader);
    const finger = this.fingerIn(block);
    const at = seekInBlock(bytes, key, finger.at > 0 && compareKey(bytes, finger.at, key) <= 0 ? finger.at : 0);
    if (at >= bytes.length || compareKey(bytes, at, key) !== 0) return undefined;
    finger.at = at;
    this.touchRecord(this.startOf(block) + at, recordEnd(bytes, at) - at, reader);
    return locateValue(bytes, at, into);
  }

  /** Returns the block for the key of the record at `at`. The key must lie in the table, and not before block `first`. */
  blockFrom(first: number, bytes: Buffer, at: number): number {
    const { index } = this.summary;
    if (compareRecords(index, this.entries[first] as number, bytes, at) >= 0) return first;
    return countBelow(index, this.entries, keyView(bytes, at));
  }

  /** Estimates the size that a block gives to the key of the record at `at`. Returns 0 only if the block certainly does not have the key. */
  estimateRecord(block: number, bytes: Buffer, at: number): number {
    const count = this.countOf(block);
    if (count === 1 && compareRecords(this.summary.index, this.entries[block] as number, bytes, at) !== 0) return 0;
    return Math.ceil((this.startOf(block + 1) - this.startOf(block)) / count);
  }

  /** Returns the blocks that may hold keys of a span. */
  blocksOf({ start, end }: Span): Blocks {
    const { index, firstKey } = this.summary;
    const low = countBelow(index, this.entries, start);
    if (end === undefined) return { low, high: this.blockCount };
    const edge = countBelow(index, this.entries, end);
    // The index names the key of a block with one record. So a large value behind the span is not read.
    const isOutside = edge === this.blockCount || this.countOf(edge) === 1 || compareBytes(firstKey, end) >= 0;
    return { low, high: Math.max(low, isOutside ? edge : edge + 1) };
  }

  /** Returns the key of a block with a single record, without reading the block. */
  soleKeyOf(block: number): Buffer | undefined {
    return this.countOf(block) === 1 ? copyKey(this.summary.index, this.entries[block] as number) : undefined;
  }

  /** Returns the size of the records below a key, to the precision of a block. */
  bytesBelow(key: Uint8Array): number {
    return this.startOf(countBelow(this.summary.index, this.entries, key));
  }

  /** Returns the number of records in a block. */
  countOf(block: number): number {
    return this.summary.index.readUInt16LE(this.fieldAt(block, INDEX_VALUE.count));
  }

  bytesOf({ low, high }: Blocks): number {
    return this.startOf(high) - this.startOf(low);
  }

  /** Returns the offset of a block among the records. */
  startOf(block: number): number {
    return this.file.starts[block] as number;
  }

  /**
   * Returns the verified contents of blocks. The caller must not change them.
   * @param room buffer to use if the blocks fit into it
   * @throws {SynodError} `corrupt` if a block is damaged; `unavailable` if the disk fails
   */
  read(blocks: Blocks, room?: Buffer): Buffer {
    if (this.resident !== undefined)
      return this.resident.bytes.subarray(this.startOf(blocks.low), this.startOf(blocks.high));
    return this.file.read(blocks, room);
  }

  /** Returns one block like `read`, but through the cache. */
  readCached(block: number): Buffer {
    const blocks = { low: block, high: block + 1 };
    if (this.resident !== undefined) return this.read(blocks);
    const { cache } = this.context;
    const cached = cache.get(this.entry.number, block);
    if (cached !== undefined) return cached;
    const bytes = this.read(blocks, this.file.isCompressed ? undefined : Buffer.allocUnsafeSlow(this.bytesOf(blocks)));
    cache.add(this.entry.number, block, bytes);
    return bytes;
  }

  /** Counts a request's read of so many bytes. */
  touch(bytes: number): void {
    this.context.residency.touch(this, bytes);
  }

  /** @throws {SynodError} `corrupt` unless `bytes` are the table's summary */
  verifySummary(bytes: Buffer): void {
    if (bytes.length !== this.entry.summaryBytes || crc32(bytes) !== this.entry.checksum)
      throw this.context.faults.corrupt(`the index of ${this.name} has a wrong checksum`);
  }

  /** Counts a point read. Reads of neighbouring records share a block, and so count once. */
  private touchRecord(at: number, bytes: number, reader: Reader | undefined): void {
    if (Math.abs(at - this.touchedAt) < this.context.sizes.blockBytes || reader?.purpose === 'maintenance') return;
    this.touchedAt = at;
    if (reader?.purpose !== 'scan' || ++this.scanReads % SCAN_READS_PER_USE === 0) this.touch(bytes);
  }

  /** Spreads the garbage evenly over a table that does not record its location. */
  private evenShadows(): Buffer {
    const { index, shadowedBytes } = this.summary;
    const count = shadowedBytes === 0 ? 0 : Math.min(EVEN_MARKS, this.blockCount);
    return encodeShadows(
      Array.from({ length: count }, (_, mark) => ({
        key: keyView(index, this.entries[Math.floor((mark * this.blockCount) / count)] as number),
        bytes: Math.ceil(((mark + 1) * shadowedBytes) / count),
      })),
    );
  }

  /** Returns the finger in a block. If there is none, the older finger moves there. */
  private fingerIn(block: number): Finger {
    const { finger, otherFinger } = this;
    if (finger.block === block) return finger;
    if (otherFinger.block !== block) otherFinger.at = 0;
    otherFinger.block = block;
    this.otherFinger = finger;
    return (this.finger = otherFinger);
  }

  private readBlock(block: number, reader: Reader | undefined): Buffer {
    const table = this.entry.number;
    // Deletions of a range and garbage collection read neighbouring keys, in turns with those of other tables.
    const isRepeat = block === this.finger.block || block === this.otherFinger.block;
    if (this.resident !== undefined || (reader === undefined && isRepeat)) return this.readCached(block);
    if (this.file.isCompressed) return reader === undefined ? this.readCached(block) : this.unpackBlock(block, reader);
    const cached = this.context.cache.get(table, block);
    if (cached !== undefined) return cached;
    if (reader !== undefined) {
      const own = (fetched: Fetched | undefined) =>
        fetched?.reader === reader && fetched.table === table && block >= fetched.low ? fetched : undefined;
      const [single, several] = [own(latest), own(ahead)];
      if (single?.low === block) return single.bytes;
      if (several !== undefined && block < several.high) return this.blockIn(several, block);
      const passed = [several, single].find((fetched) => fetched && block < fetched.high + STEP_BLOCKS_MAX);
      const next = passed && this.readAhead(block, Math.max(AHEAD_BLOCKS_MIN, 2 * (passed.high - passed.low)), reader);
      if (next !== undefined) return this.blockIn(next, block);
    }
    latest = undefined; // A read that fails has overwritten the buffer too.
    const bytes = this.read({ low: block, high: block + 1 }, scratch);
    if (reader !== undefined && bytes.buffer === scratch.buffer)
      latest = { reader, table, low: block, high: block + 1, bytes };
    return bytes;
  }

  /** Returns a compressed block for a snapshot. Few blocks of a scan enter the cache, so those that other requests need stay there. */
  private unpackBlock(block: number, reader: Reader): Buffer {
    const table = this.entry.number;
    if (latest?.reader === reader && latest.table === table && latest.low === block) return latest.bytes;
    const { cache, unpacker } = this.context;
    const cached = cache.get(table, block);
    if (cached !== undefined) return cached;
    const unpacked = reader.unpacked?.blocks.get(blockId(table, block));
    if (unpacked === undefined) unpacker.noteMiss();
    const bytes = unpacked ?? this.read({ low: block, high: block + 1 });
    latest = { reader, table, low: block, high: block + 1, bytes };
    if (reader.purpose !== 'scan' || ++this.scanMisses % SCAN_READS_PER_USE === 0) cache.add(table, block, bytes);
    return bytes;
  }

  /** Reads up to `count` blocks in one system call. Returns undefined if not even the first block fits into the buffer. */
  private readAhead(low: number, count: number, reader: Reader): Fetched | undefined {
    let high = Math.min(this.blockCount, low + count);
    while (this.bytesOf({ low, high }) > aheadScratch.length) high--;
    if (high === low) return undefined;
    ahead = undefined;
    return (ahead = { reader, table: this.entry.number, low, high, bytes: this.read({ low, high }, aheadScratch) });
  }

  private blockIn({ low, bytes }: Fetched, block: number): Buffer {
    const base = this.startOf(low);
    return bytes.subarray(this.startOf(block) - base, this.startOf(block + 1) - base);
  }

  /** Returns the only block that may have a key. */
  blockWith(key: Uint8Array, hash: number): number | undefined {
    const { filter, index } = this.summary;
    if (!mayContain(filter, hash)) return undefined;
    const block = this.isAtFinger(key) ? this.finger.block : countBelow(index, this.entries, key);
    const at = this.entries[block];
    return at === undefined || (this.countOf(block) === 1 && compareKey(index, at, key) !== 0) ? undefined : block;
  }

  private isAtFinger(key: Uint8Array): boolean {
    const { block } = this.finger;
    const { index } = this.summary;
    return (
      block > 0 &&
      compareKey(index, this.entries[block] as number, key) >= 0 &&
      compareKey(index, this.entries[block - 1] as number, key) < 0
    );
  }

  private fieldAt(block: number, field: number): number {
    return valueStart(this.summary.index, this.entries[block] as number) + field;
  }
}
