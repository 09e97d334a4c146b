import { compareBytes, crc32, type DiskFile, type StoredValue } from '@synod/runtime';
import type { BlockCache } from './block-cache';
import { mayContain } from './bloom-filter';
import type { Faults } from './faults';
import {
  areRecords,
  compareKey,
  compareRecords,
  copyKey,
  countBelow,
  keyView,
  locateValue,
  NONE,
  recordOffsets,
  seekInBlock,
  type Span,
  valueStart,
} from './record';
import type { ResidentData } from './resident-data';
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
/** Number of shadow marks that are assumed for a table without any. */
const EVEN_MARKS = 16;

/** Verified blocks in a shared buffer, and the reader that has fetched them. A number names the table, so that no closed table stays in memory. */
interface Fetched extends Blocks {
  readonly reader: symbol;
  readonly table: number;
  readonly bytes: Buffer;
}

/** Block and offset of a record that a point read has found. The read of a neighbouring key searches on from there. */
interface Finger {
  block: number;
  at: number;
}

/** Contents of `scratch` and of `aheadScratch`. With two buffers, a read that steps back does not discard the blocks ahead. */
let latest: Fetched | undefined;
let ahead: Fetched | undefined;

/** Identity of a table in the manifest. */
export interface TableEntry extends Seal {
  readonly number: number;
}

/** Consecutive blocks of a table: from `low` up to, but excluding, `high`. */
export interface Blocks {
  readonly low: number;
  readonly high: number;
}

export function tableName(number: number): string {
  return `${String(number).padStart(8, '0')}.table`;
}

/**
 * Open table file.
 * Invariant `blocks-are-checked`: no byte of the file is used before its checksum is verified. That includes the index and the filter, so
 * the answer "absent" is verified too.
 */
export class Table {
  readonly summary: Summary;
  readonly shadows: Shadows;
  /** Number of runs in use that contain the table. `TableFolder` counts. */
  holders = 0;
  /** Offset of the last record in the index, which has the table's last key. */
  readonly lastEntry: number;
  /** Blocks of a table that this process has written, while they stay in memory. They never were on the disk, so they need no check. */
  resident: ResidentData | undefined;
  /** Offset of each block's record in the index. */
  private readonly entries: Int32Array;
  /** Flag for each block whose record lengths are checked. On later reads, the checksum proves that they are the same. */
  private readonly wellFormed: Uint8Array;
  /** Places of the latest point reads in two different blocks. Garbage collection reads two key ranges in turns. */
  private finger: Finger = { block: -1, at: 0 };
  private otherFinger: Finger = { block: -1, at: 0 };

  /** @throws {SynodError} `corrupt` if the summary is malformed or does not match the manifest */
  constructor(
    readonly entry: TableEntry,
    summary: Buffer,
    readonly file: DiskFile,
    private readonly faults: Faults,
    private readonly cache: BlockCache,
    private readonly prefetcher: { timed(read: () => Buffer): Buffer },
  ) {
    this.verifySummary(summary);
    this.summary = faults.decoding(this.name, () => decodeSummary(summary));
    const { index, shadows } = this.summary;
    const isWhole =
      areRecords(index, 0, index.length, INDEX_VALUE.bytes) && (shadows === undefined || areShadows(shadows));
    this.entries = recordOffsets(index, 0, isWhole ? index.length : 0);
    if (!isWhole || !this.blocksFillData()) throw faults.corrupt(`the index of ${this.name} is malformed`);
    this.wellFormed = new Uint8Array(this.blockCount);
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
  locate(key: Uint8Array, hash: number, into: StoredValue, reader?: symbol): boolean | undefined {
    const { resident } = this;
    const found = resident?.find(key, hash);
    if (resident !== undefined && found !== undefined)
      return found === NONE ? undefined : locateValue(resident.bytes, found, into);
    const block = this.blockWith(key, hash);
    if (block === undefined) return undefined;
    const bytes = this.readBlock(block, reader);
    const finger = this.fingerIn(block);
    const at = seekInBlock(bytes, key, finger.at > 0 && compareKey(bytes, finger.at, key) <= 0 ? finger.at : 0);
    if (at >= bytes.length || compareKey(bytes, at, key) !== 0) return undefined;
    finger.at = at;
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

  bytesOf({ low, high }: Blocks): number {
    return this.startOf(high) - this.startOf(low);
  }

  /** Returns the offset of a block in the file. */
  startOf(block: number): number {
    return block === 0 ? 0 : this.summary.index.readUInt32LE(this.fieldAt(block - 1, INDEX_VALUE.end));
  }

  /**
   * Returns the verified contents of blocks. The caller must not change them.
   * @param room buffer to use if the blocks fit into it
   * @throws {SynodError} `corrupt` if a block is damaged; `unavailable` if the disk fails
   */
  read(blocks: Blocks, room?: Buffer): Buffer {
    if (this.resident !== undefined)
      return this.resident.bytes.subarray(this.startOf(blocks.low), this.startOf(blocks.high));
    const size = this.bytesOf(blocks);
    const target = room !== undefined && size <= room.length ? room.subarray(0, size) : Buffer.allocUnsafe(size);
    let filled: number;
    try {
      filled = this.file.readInto(this.startOf(blocks.low), target);
    } catch (error) {
      throw this.faults.explainRead(error, this.name);
    }
    this.verifyBlocks(blocks, filled === size ? target : target.subarray(0, filled));
    return target;
  }

  /** Returns one block like `read`, but through the cache. */
  readCached(block: number): Buffer {
    const blocks = { low: block, high: block + 1 };
    if (this.resident !== undefined) return this.read(blocks);
    const cached = this.cache.get(this.entry.number, block);
    if (cached !== undefined) return cached;
    const size = this.bytesOf(blocks);
    if (!this.cache.takes(size)) return this.read(blocks);
    const bytes = this.read(blocks, Buffer.allocUnsafeSlow(size));
    this.cache.add(this.entry.number, block, bytes);
    return bytes;
  }

  /** @throws {SynodError} `corrupt` unless `bytes` are the contents of the blocks */
  verifyBlocks({ low, high }: Blocks, bytes: Buffer): void {
    const base = this.startOf(low);
    for (let block = low, start = base; block < high; block++) {
      const end = this.startOf(block + 1);
      const checksum = this.summary.index.readUInt32LE(this.fieldAt(block, INDEX_VALUE.checksum));
      if (
        end - base > bytes.length ||
        crc32(end - start === bytes.length ? bytes : bytes.subarray(start - base, end - base)) !== checksum
      )
        throw this.faults.corrupt(`the block at offset ${start} of ${this.name} has a wrong checksum`);
      if (this.wellFormed[block] === 0 && !areRecords(bytes, start - base, end - base))
        throw this.faults.corrupt(`the block at offset ${start} of ${this.name} is malformed`);
      this.wellFormed[block] = 1;
      start = end;
    }
  }

  /** @throws {SynodError} `corrupt` unless `bytes` are the table's summary */
  verifySummary(bytes: Buffer): void {
    if (bytes.length !== this.entry.summaryBytes || crc32(bytes) !== this.entry.checksum)
      throw this.faults.corrupt(`the index of ${this.name} has a wrong checksum`);
  }

  /** Reports whether the blocks of the index follow each other up to the summary. */
  private blocksFillData(): boolean {
    let start = 0;
    for (let block = 0; block < this.blockCount; block++) {
      const end = this.startOf(block + 1);
      if (end <= start) return false;
      start = end;
    }
    return start > 0 && start === this.entry.dataBytes;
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

  private readBlock(block: number, reader: symbol | undefined): Buffer {
    const table = this.entry.number;
    // Deletions of a range and garbage collection read neighbouring keys, in turns with those of other tables.
    const isRepeat = block === this.finger.block || block === this.otherFinger.block;
    if (this.resident !== undefined || (reader === undefined && isRepeat)) return this.readCached(block);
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
    const bytes = this.prefetcher.timed(() => this.read({ low: block, high: block + 1 }, scratch));
    if (reader !== undefined && bytes.buffer === scratch.buffer)
      latest = { reader, table, low: block, high: block + 1, bytes };
    return bytes;
  }

  /** Reads up to `count` blocks in one system call. Returns undefined if not even the first block fits into the buffer. */
  private readAhead(low: number, count: number, reader: symbol): Fetched | undefined {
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

  private countOf(block: number): number {
    return this.summary.index.readUInt16LE(this.fieldAt(block, INDEX_VALUE.count));
  }

  private fieldAt(block: number, field: number): number {
    return valueStart(this.summary.index, this.entries[block] as number) + field;
  }
}
