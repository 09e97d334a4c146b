import type { JobLimits } from '@synod/engine';

/** Limits from the worker's settings. A job may set other limits. */
export interface WorkerLimits {
  readonly heapMb: number;
  readonly noProgressMs: number;
}

/** Limits of one attempt. The engine itself limits the output. */
export interface Limits extends Required<Omit<JobLimits, 'outputMb'>> {
  /** Longest time without progress outside user code, for example on a disk that hangs. */
  readonly stallSeconds: number;
}

export const MB = 2 ** 20;
/**
 * Default memory allowance in addition to the heap. It covers the engine's tables, copies of the largest record, and the buffers of user
 * code.
 */
const BUFFERS_MB = 1_536;
const DISK_MB = 65_536;

export function limitsOf(job: JobLimits, worker: WorkerLimits): Limits {
  const noProgressSeconds = worker.noProgressMs / 1_000;
  const { recordSeconds = noProgressSeconds, taskSeconds = Infinity, heapMb = worker.heapMb } = job;
  const { memoryMb = heapMb + BUFFERS_MB, diskMb = DISK_MB } = job;
  const stallSeconds = Math.max(recordSeconds, noProgressSeconds);
  return { recordSeconds, taskSeconds, heapMb, memoryMb, diskMb, stallSeconds };
}
