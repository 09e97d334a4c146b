import type { Service } from '@synod/metadata';

const SEMI_SPACE_MB = 32;
/** Size for the services with a share of 256 MiB. The young generation takes up to three times this size. */
const SMALL_SEMI_SPACE_MB = 8;

/**
 * Node.js flags for every service. Doubling the young generation to 32 MiB halves the number of garbage collections under load. It costs up
 * to 64 MiB per process.
 */
export const NODE_FLAGS = [
  '--enable-source-maps',
  `--max-semi-space-size=${SEMI_SPACE_MB}`,
  `--min-semi-space-size=${SEMI_SPACE_MB}`,
] as const;

/** Node.js flags for consensus members, whose heaps are small and consist mostly of requests in flight. */
export const CONSENSUS_NODE_FLAGS = [
  ...NODE_FLAGS,
  // V8 starts a full collection when the old generation has no room for the whole young generation. A small heap nearly always lacks room.
  '--initial-old-space-size=128',
  // A batch of requests in flight looks long-lived to V8, which would then allocate all later requests in the old generation.
  '--no-allocation-site-pretenuring',
] as const;

/**
 * Returns the Node.js flags for a node.
 * @param scale part of its full size that the young generation may have
 */
export function nodeFlagsOf(service: Service, scale: number): string[] {
  // V8 would round up to a power of two.
  const fullMb = hasSmallShare(service) ? SMALL_SEMI_SPACE_MB : SEMI_SPACE_MB;
  const sizeMb = 2 ** Math.floor(Math.log2(Math.min(fullMb, SEMI_SPACE_MB * scale)));
  const flags: readonly string[] = service === 'consensus' ? CONSENSUS_NODE_FLAGS : NODE_FLAGS;
  return flags.map((flag) => flag.replace(/(?<=semi-space-size=)\d+/, String(sizeMb)));
}

/**
 * Returns the settings of glibc's allocator for a node. Once it has freed a large buffer, glibc keeps the memory of later ones for reuse. After
 * a burst of large values, that fills a third of a small share. With a fixed threshold, it returns each such buffer to the system.
 */
export function allocatorSettingsOf(service: Service): Record<string, string> {
  return hasSmallShare(service) ? { MALLOC_MMAP_THRESHOLD_: String(256 << 10) } : {};
}

function hasSmallShare(service: Service): boolean {
  return service === 'txn-coordinator' || service === 'mapreduce-master';
}
