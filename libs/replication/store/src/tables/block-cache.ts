/** More than the number of blocks in any table. */
const BLOCKS_MAX = 2 ** 24;
/** Memory for an entry besides its block, in bytes. */
const ENTRY_BYTES = 256;

/**
 * Verified blocks at which range reads began, or that point reads needed twice in a row. A list opens a cursor in every run of every shard,
 * and mostly reads one block of each. The cache keeps two generations, and drops the older one when the newer one is full.
 */
export class BlockCache {
  private newer = new Map<number, Buffer>();
  private older = new Map<number, Buffer>();
  private newerBytes = 0;

  constructor(private readonly bytesMax: number) {}

  /** Reports whether a block is small enough to be kept. */
  takes(blockBytes: number): boolean {
    return 16 * (blockBytes + ENTRY_BYTES) <= this.bytesMax;
  }

  get(table: number, block: number): Buffer | undefined {
    const id = table * BLOCKS_MAX + block;
    const recent = this.newer.get(id);
    if (recent !== undefined) return recent;
    const old = this.older.get(id);
    if (old !== undefined) this.add(table, block, old);
    return old;
  }

  /** @param bytes block that shares its memory with nothing */
  add(table: number, block: number, bytes: Buffer): void {
    const size = bytes.length + ENTRY_BYTES;
    if (2 * (this.newerBytes + size) > this.bytesMax) {
      this.older = this.newer;
      this.newer = new Map();
      this.newerBytes = 0;
    }
    this.newer.set(table * BLOCKS_MAX + block, bytes);
    this.newerBytes += size;
  }
}
