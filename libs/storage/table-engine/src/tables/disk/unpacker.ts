// To decompress one block, Node spends twice as long on its setup as on the block. So the blocks that a reader is about to need are joined,
// wherever they lie, and decompressed in one call. Another thread gains nothing: waking it, and reading its result from another core's cache,
// cost as much as the work.
import type { Compression } from '@synod/runtime';
import { Faults } from '../faults';
import { type BlockCache, blockId } from '../memory/block-cache';
import { areRecords } from '../record';
import { type BlockFile, INLINE_BYTES_MAX } from './block-file';
import type { ReadLatency } from './read-latency';

/** Number of blocks that point reads decompress one by one before readers look ahead. Looking ahead is wasted on data in memory. */
const MISSES_MIN = 32;
/** Readers stop looking ahead after a batch in which fewer than one key in so many needs a block. */
const KEYS_PER_MISS_MAX = 8;
/** Size of the records that all readers hold, from which further readers get no batch. */
const HELD_BYTES_MAX = 16 << 20;

/** Reader that holds at most one batch. */
export interface Unpacking {
  /** Verified records by `blockId`, and their size. */
  unpacked?: { readonly blocks: ReadonlyMap<number, Buffer>; readonly bytes: number } | undefined;
}

interface BlockAddress {
  readonly table: { readonly file: BlockFile; readonly entry: { readonly number: number } };
  readonly block: number;
}

interface Packed {
  readonly stored: Buffer;
  /** Size of the block's records. */
  readonly bytes: number;
}

/** Decompresses blocks in batches. It hides every failure, which the read that needs the block meets again. */
export class Unpacker {
  private missCount = 0;
  private heldBytes = 0;
  private readonly unreported = new Faults('', () => undefined);

  constructor(
    private readonly latency: ReadLatency,
    private readonly cache: BlockCache,
    private readonly compression: Compression | undefined,
  ) {}

  /** Whether batches are worthwhile. A cold disk needs the `Prefetcher` instead. */
  get isNeeded(): boolean {
    return this.missCount >= MISSES_MIN && !this.latency.isCold && this.heldBytes < HELD_BYTES_MAX;
  }

  /** Counts a block that a point read has decompressed alone. */
  noteMiss(): void {
    this.missCount++;
  }

  /** Gives a reader the blocks of its next keys, in place of those that it holds. */
  unpack(reader: Unpacking, addresses: readonly BlockAddress[], keyCount: number): void {
    const { latency } = this;
    this.release(reader);
    const packed = this.readMissing(addresses);
    if (KEYS_PER_MISS_MAX * packed.size < keyCount) this.missCount = 0;
    if (packed.size === 0) return;
    const list = [...packed.values()];
    const bytes = list.reduce((sum, block) => sum + block.bytes, 0);
    const startUs = latency.nowUs();
    const records = this.compression?.decompressNow(Buffer.concat(list.map(({ stored }) => stored)), bytes, 'zstd');
    latency.noteWork(startUs);
    const blocks = records?.length === bytes ? divide(records, packed) : undefined;
    if (blocks === undefined) return;
    reader.unpacked = { blocks, bytes };
    this.heldBytes += bytes;
  }

  release(reader: Unpacking): void {
    this.heldBytes -= reader.unpacked?.bytes ?? 0;
    reader.unpacked = undefined;
  }

  /** Reads the blocks that the cache lacks, until the batch is full or the disk turns out to be cold. */
  private readMissing(addresses: readonly BlockAddress[]): Map<number, Packed> {
    const packed = new Map<number, Packed>();
    let total = 0;
    for (const { table, block } of addresses) {
      const { file, entry } = table;
      const id = blockId(entry.number, block);
      if (file.codec !== 'zstd' || packed.has(id) || this.cache.get(entry.number, block) !== undefined) continue;
      const blocks = { low: block, high: block + 1 };
      const bytes = file.bytesOf(blocks);
      if ((total += bytes) > INLINE_BYTES_MAX.zstd || this.latency.isCold) break;
      try {
        packed.set(id, { stored: file.readStored(blocks, undefined, this.unreported), bytes });
      } catch {
        break;
      }
    }
    return packed;
  }
}

/** Cuts the records of a batch into its blocks. Returns undefined if one is malformed, because that one may have shifted the others. */
function divide(records: Buffer, packed: ReadonlyMap<number, Packed>): Map<number, Buffer> | undefined {
  const blocks = new Map<number, Buffer>();
  let start = 0;
  for (const [id, { bytes }] of packed) {
    if (!areRecords(records, start, start + bytes)) return undefined;
    blocks.set(id, records.subarray(start, (start += bytes)));
  }
  return blocks;
}
