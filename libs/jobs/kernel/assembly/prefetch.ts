/** Number of addresses to prefetch in one loop. The processor then waits for many cache misses at the same time. */
export const PREFETCH_COUNT: u32 = 64;

const sink = memory.data(1);

/** Brings an address into the cache. WebAssembly has no instruction for this purpose, and compilers remove a load without a use. */
export function prefetch(address: usize): void {
  store<u8>(sink, load<u8>(address));
}
