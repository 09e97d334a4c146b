import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Part of its share that a node may fill with garbage. */
const GARBAGE_PART = 1 / 8;
/** Part of its share below which a node leaves its garbage to V8. */
const PRESSURE_PART = 0.6;
/** Size of the heap above which a collection would stop the process for too long. */
const HEAP_BYTES_MAX = 128 << 20;

type Collect = (options?: { readonly type: 'minor' }) => void;

/**
 * Returns a function that collects garbage if too much has piled up. V8 sizes its heap by the machine, so after a few large messages,
 * their dead copies alone would exceed a small node's share.
 */
export function garbageLimit(shareBytes: number): () => void {
  let leastBytes = Infinity;
  let collect: Collect | undefined;
  return () => {
    const { heapBytes, bytes } = usage();
    leastBytes = Math.min(leastBytes, bytes);
    if (bytes - leastBytes < shareBytes * GARBAGE_PART || heapBytes > HEAP_BYTES_MAX) return;
    if (process.memoryUsage.rss() < shareBytes * PRESSURE_PART) return;
    collect ??= collector();
    // Most copies die young, and collecting those takes a tenth of the time.
    collect({ type: 'minor' });
    if (usage().bytes - leastBytes < (shareBytes * GARBAGE_PART * 3) / 4) return;
    collect();
    leastBytes = usage().bytes;
  };
}

function usage(): { readonly heapBytes: number; readonly bytes: number } {
  const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
  return { heapBytes, bytes: heapBytes + bufferBytes };
}

function collector(): Collect {
  setFlagsFromString('--expose-gc');
  // Otherwise dead buffers would still count after a collection.
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  return runInNewContext('gc') as Collect;
}
