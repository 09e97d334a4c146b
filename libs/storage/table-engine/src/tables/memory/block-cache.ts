/** More than the number of blocks in any table. */
const BLOCKS_MAX = 2 ** 24;
/** Memory for an entry besides its block, in bytes. */
const ENTRY_BYTES = 256;

/** Returns a number that names one block of a store. */
export function blockId(table: number, block: number): number {
  return table * BLOCKS_MAX + block;
}

/**
 * Verified, decompressed blocks of the tables that are not resident: prefetched ones, those at which range reads began, and those that
 * point reads needed twice. The cache keeps two generations, and drops the older one when the newer one is full.
 */
export class BlockCache {
  private newer = new Map<number, Buffer>();
  private older = new Map<number, Buffer>();
  private newerBytes = 0;
  private olderBytes = 0;

  constructor(private readonly bytesMax: number) {}

  /** Reports whether a block is small enough to be kept. */
  takes(blockBytes: number): boolean {
    return 16 * (blockBytes + ENTRY_BYTES) <= this.bytesMax;
  }

  get(table: number, block: number): Buffer | undefined {
    const id = blockId(table, block);
    const recent = this.newer.get(id);
    if (recent !== undefined) return recent;
    const old = this.older.get(id);
    if (old !== undefined) this.add(table, block, old);
    return old;
  }

  /** Memory in use. A block that is in both generations counts twice. */
  get bytes(): number {
    return this.newerBytes + this.olderBytes;
  }

  /** Drops the blocks of a table that is removed or resident. In a large cache, they would stay for a long time. */
  forget(table: number, blockCount: number): void {
    this.newerBytes -= removeFrom(this.newer, table, blockCount);
    this.olderBytes -= removeFrom(this.older, table, blockCount);
  }

  /** Keeps a block if it is small enough. The block must never change. */
  add(table: number, block: number, contents: Buffer): void {
    if (!this.takes(contents.length)) return;
    // A part of a larger buffer would keep all of that buffer in memory.
    const isPart = contents.buffer.byteLength > contents.length + ENTRY_BYTES;
    const bytes = isPart ? Buffer.allocUnsafeSlow(contents.length) : contents;
    if (isPart) bytes.set(contents);
    const size = bytes.length + ENTRY_BYTES;
    if (2 * (this.newerBytes + size) > this.bytesMax) {
      this.older = this.newer;
      this.olderBytes = this.newerBytes;
      this.newer = new Map();
      this.newerBytes = 0;
    }
    this.newer.set(blockId(table, block), bytes);
    this.newerBytes += size;
  }
}

/** Removes the blocks of a table from a generation, and returns the memory that they have taken. */
function removeFrom(generation: Map<number, Buffer>, table: number, blockCount: number): number {
  let bytes = 0;
  for (let id = blockId(table, 0), end = id + blockCount; id < end && generation.size > 0; id++) {
    const block = generation.get(id);
    if (block === undefined) continue;
    generation.delete(id);
    bytes += block.length + ENTRY_BYTES;
  }
  return bytes;
}
