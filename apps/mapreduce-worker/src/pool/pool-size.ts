import { BUFFERS_MB } from './limits';

export interface PoolSize {
  readonly slots: number;
  readonly executorHeapMb: number;
  /** Default memory of an executor in addition to its heap. */
  readonly buffersMb: number;
  /** Memory of all executors together. */
  readonly executorsMb: number;
}

/** Defaults of a worker that has enough memory and cores. */
export const FULL_SIZE = { slots: 2, executorHeapMb: 512 } as const;
/** Memory of the worker's own process. */
const WORKER_MB = 128;
/** Memory for each default slot. With less, tasks get smaller heaps and spill earlier, so fewer slots are the better choice. */
const SLOT_MB = 1_024;
/** Lowest default for the heap, and for the rest of an executor. */
const PART_MB_MIN = 128;

/**
 * Fits the executors into a worker's memory.
 * @param given settings of the operator, which hold even if they need more memory
 */
export function poolSize(
  { memoryMb, cores }: { readonly memoryMb: number; readonly cores: number },
  given: { readonly slots?: number | undefined; readonly executorHeapMb?: number | undefined },
): PoolSize {
  const freeMb = memoryMb - WORKER_MB;
  const { slots = between(1, freeMb / SLOT_MB, Math.min(FULL_SIZE.slots, cores)) } = given;
  const slotMb = freeMb / slots;
  const { executorHeapMb = between(PART_MB_MIN, slotMb / 2, FULL_SIZE.executorHeapMb) } = given;
  const buffersMb = between(PART_MB_MIN, slotMb - executorHeapMb, BUFFERS_MB);
  return { slots, executorHeapMb, buffersMb, executorsMb: Math.max(freeMb, slots * (executorHeapMb + buffersMb)) };
}

function between(min: number, value: number, max: number): number {
  return Math.max(min, Math.min(Math.floor(value), max));
}
