/** Number of addresses to prefetch in one loop, so that their cache misses overlap. */
export const PREFETCH_COUNT: u32 = 64;

const sink = memory.data(1);

/**
 * Loads the memory at an address into the processor's cache. WebAssembly has no prefetch instruction, so this function reads one byte. It
 * also stores the byte, because compilers remove a read whose result is unused.
 */
export function prefetch(address: usize): void {
  store<u8>(sink, load<u8>(address));
}
