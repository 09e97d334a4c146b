import { type BlockCodec, type Compression, crc32, type DiskFile, SynodError } from '@synod/runtime';
import type { Faults } from '../faults';
import { areRecords, valueStart } from '../record';
import { INDEX_VALUE, type Summary } from '../table-format';
import type { ReadLatency } from './read-latency';

/** Largest factor by which a codec shrinks data. */
const RATIO_MAX: Readonly<Record<BlockCodec, number>> = { deflate: 1_032, zstd: 32_768 };
/** Size up to which decompressing costs less than passing the work to another thread, and holds the event loop for under a millisecond. */
export const INLINE_BYTES_MAX: Readonly<Record<BlockCodec, number>> = { deflate: 32 << 10, zstd: 256 << 10 };
/** Buffer for the compressed bytes of a synchronous read, which all tables share. */
const compressedScratch = Buffer.allocUnsafeSlow(256 << 10);

/** Consecutive blocks of a table: from `low` up to, but excluding, `high`. */
export interface Blocks {
  readonly low: number;
  readonly high: number;
}

export interface FileContext {
  readonly faults: Faults;
  readonly latency: ReadLatency;
  readonly compression: Compression | undefined;
}

/**
 * Blocks of a table on the disk. Reads, verifies and decompresses them.
 * Invariant `blocks-are-checked`: no byte of the file is used, or decompressed, before its checksum is verified.
 */
export class BlockFile {
  /** Offset of each block among the table's records, and the end of the last block. */
  readonly starts: Uint32Array;
  /** The same offsets in the file. */
  private readonly storedStarts: Uint32Array;
  /** Flag for each block whose record lengths are checked. On later reads, the checksum proves that they are the same. */
  private readonly wellFormed: Uint8Array;
  /** Undefined for a plain table. */
  readonly codec: BlockCodec | undefined;

  /** @param entries offset of each block's record in the index */
  constructor(
    readonly name: string,
    private readonly file: DiskFile,
    private readonly summary: Summary,
    private readonly entries: Int32Array,
    private readonly context: FileContext,
  ) {
    const storedEnds = summary.stored?.ends;
    const startsOf = (endOf: (block: number) => number): Uint32Array =>
      new Uint32Array(entries.length + 1).map((_, block) => (block === 0 ? 0 : endOf(block - 1)));
    this.starts = startsOf((block) => this.fieldOf(block, INDEX_VALUE.end));
    this.storedStarts =
      storedEnds === undefined
        ? this.starts
        : startsOf((block) => (storedEnds.length === 4 * entries.length ? storedEnds.readUInt32LE(4 * block) : 0));
    this.wellFormed = new Uint8Array(entries.length);
    this.codec = summary.stored?.codec;
    if (this.codec !== undefined && context.compression === undefined)
      throw new SynodError('failed-precondition', `${name} is compressed, and only a storage node reads such tables`);
  }

  get isCompressed(): boolean {
    return this.codec !== undefined;
  }

  /** Reports whether another thread should decompress so many bytes of records. */
  isSlowToDecompress(bytes: number): boolean {
    return this.codec !== undefined && bytes > INLINE_BYTES_MAX[this.codec];
  }

  /** Reports whether the blocks follow each other up to `dataBytes`, and have possible sizes. */
  fills(dataBytes: number): boolean {
    const ratioMax = this.codec === undefined ? 1 : RATIO_MAX[this.codec];
    for (let low = 0; low < this.entries.length; low++) {
      const block = { low, high: low + 1 };
      const size = this.bytesOf(block);
      if (size <= 0 || size > ratioMax * sizeIn(this.storedStarts, block)) return false;
    }
    return dataBytes > 0 && this.storedStarts.at(-1) === dataBytes;
  }

  /** Returns the size of the records in blocks. */
  bytesOf(blocks: Blocks): number {
    return sizeIn(this.starts, blocks);
  }

  /**
   * Returns the records of blocks, and blocks the event loop meanwhile.
   * @param room buffer for the records of a plain table, if they fit into it
   * @throws {SynodError} `corrupt` if a block is damaged; `unavailable` if the disk fails
   */
  read(blocks: Blocks, room?: Buffer): Buffer {
    const { faults } = this.context;
    const stored = this.readStored(blocks, this.codec === undefined ? room : compressedScratch, faults);
    return this.checkRecords(blocks, this.decompressNow(blocks, stored), faults);
  }

  /** Returns the verified bytes of blocks, as they lie in the file. It blocks the event loop, and throws as `read` does. */
  readStored(blocks: Blocks, room: Buffer | undefined, faults: Faults): Buffer {
    const { latency } = this.context;
    const size = sizeIn(this.storedStarts, blocks);
    const target = room !== undefined && size <= room.length ? room.subarray(0, size) : Buffer.allocUnsafe(size);
    const startUs = latency.nowUs();
    let filled: number;
    try {
      filled = this.file.readInto(this.storedStarts[blocks.low] as number, target);
    } catch (error) {
      throw faults.explainRead(error, this.name);
    }
    latency.noteRead(size, startUs);
    this.verify(blocks, filled === size ? target : target.subarray(0, filled), faults);
    return target;
  }

  /** Like `read`, but leaves the waiting to other threads. */
  async fetch(blocks: Blocks, faults: Faults): Promise<Buffer> {
    const stored = await this.fetchStored(blocks, this.file, faults);
    const size = this.bytesOf(blocks);
    const records = this.isSlowToDecompress(size)
      ? await this.context.compression?.decompress(stored, size, this.codec as BlockCodec)
      : this.decompressNow(blocks, stored);
    return this.checkRecords(blocks, records, faults);
  }

  /** Returns the verified bytes of blocks, as they lie in `file`. */
  async fetchStored(blocks: Blocks, file: DiskFile, faults: Faults): Promise<Buffer> {
    const { storedStarts } = this;
    const stored = await faults.reading(
      this.name,
      file.read(storedStarts[blocks.low] as number, sizeIn(storedStarts, blocks)),
    );
    this.verify(blocks, stored, faults);
    return stored;
  }

  close(): Promise<void> {
    return this.file.close();
  }

  private verify({ low, high }: Blocks, bytes: Buffer, faults: Faults): void {
    const base = this.storedStarts[low] as number;
    for (let block = low, start = 0; block < high; block++) {
      const end = (this.storedStarts[block + 1] as number) - base;
      const own = end - start === bytes.length ? bytes : bytes.subarray(start, end);
      if (end > bytes.length || crc32(own) !== this.fieldOf(block, INDEX_VALUE.checksum))
        throw faults.corrupt(`the block at offset ${base + start} of ${this.name} has a wrong checksum`);
      start = end;
    }
  }

  /** Returns undefined if the bytes are malformed. */
  private decompressNow(blocks: Blocks, stored: Buffer): Buffer | undefined {
    if (this.codec === undefined) return stored;
    const { latency, compression } = this.context;
    const startUs = latency.nowUs();
    try {
      return compression?.decompressNow(stored, this.bytesOf(blocks), this.codec);
    } finally {
      latency.noteWork(startUs);
    }
  }

  private checkRecords(blocks: Blocks, bytes: Buffer | undefined, faults: Faults): Buffer {
    const { starts, wellFormed } = this;
    const base = starts[blocks.low] as number;
    if (bytes?.length !== this.bytesOf(blocks)) throw this.malformed(blocks.low, faults);
    for (let block = blocks.low; block < blocks.high; block++) {
      if (wellFormed[block] === 1) continue;
      if (!areRecords(bytes, (starts[block] as number) - base, (starts[block + 1] as number) - base))
        throw this.malformed(block, faults);
      // A malformed compressed block could give other records alone than after its neighbour.
      if (!this.isCompressed) wellFormed[block] = 1;
    }
    return bytes;
  }

  private malformed(block: number, faults: Faults): SynodError {
    return faults.corrupt(`the block at offset ${this.storedStarts[block]} of ${this.name} is malformed`);
  }

  private fieldOf(block: number, field: number): number {
    const { index } = this.summary;
    return index.readUInt32LE(valueStart(index, this.entries[block] as number) + field);
  }
}

function sizeIn(starts: Uint32Array, { low, high }: Blocks): number {
  return (starts[high] as number) - (starts[low] as number);
}
