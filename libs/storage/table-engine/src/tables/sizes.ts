/** Sizes that shape a store, in bytes. Tests and the simulator choose small ones, so that little data reaches every state. */
export interface TableSizes {
  /** Size at which a memtable is written without waiting for a flush. */
  readonly memtableBytes: number;
  /** Size at which a table ends. */
  readonly tableBytes: number;
  /** Size of a block: the amount that a point read fetches and verifies. At most 128 KiB. */
  readonly blockBytes: number;
  /** Memory for whole tables: those that are read most, and the newest. */
  readonly residentBytes: number;
  /** Size of the cache for single blocks of the other tables. */
  readonly cacheBytes: number;
  /** Amount that a flush, a compaction or a scrub handles before it lets other work run. */
  readonly stepBytes: number;
  /** Size from which a run is compressed, in tables. */
  readonly largeTables?: number;
}

export const DEFAULT_SIZES: TableSizes = {
  memtableBytes: 4 << 20,
  tableBytes: 4 << 20,
  blockBytes: 4 << 10,
  residentBytes: 48 << 20,
  cacheBytes: 24 << 20,
  stepBytes: 1 << 20,
};

/** Largest cache of blocks. Each block is an object that the garbage collector must trace. */
const BLOCK_CACHE_BYTES_MAX = 512 << 20;

/** Returns the default sizes, with `bytes` divided between whole tables and blocks. The files have the same shape on every machine. */
export function sizesWithCache(bytes: number = DEFAULT_SIZES.residentBytes + DEFAULT_SIZES.cacheBytes): TableSizes {
  const cacheBytes = Math.floor(
    Math.min(bytes / 3, Math.max(DEFAULT_SIZES.cacheBytes, bytes / 8), BLOCK_CACHE_BYTES_MAX),
  );
  return { ...DEFAULT_SIZES, residentBytes: bytes - cacheBytes, cacheBytes };
}
