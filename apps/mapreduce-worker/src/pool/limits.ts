import type { JobLimits } from '@synod/engine';

/** Default limits from the worker's settings. A job can override them. */
export interface WorkerLimits {
  readonly heapMb: number;
  /** Memory of an executor in addition to its heap. */
  readonly buffersMb?: number;
  /** Memory of all executors together, which no job can raise. Unlimited if absent. */
  readonly executorsMb?: number;
  readonly noProgressMs: number;
}

/**
 * Resource limits of one attempt. The limit on the output size is not included, because the MapReduce engine enforces that limit itself.
 */
export interface Limits extends Required<Omit<JobLimits, 'outputMb'>> {
  /** Maximum time for which an attempt may be stuck outside user code, for example while it waits for a hung disk. */
  readonly stallSeconds: number;
  /** Whether `memoryMb` is all that the worker has, so that a higher limit of the job would not help. */
  readonly fillsWorker: boolean;
}

export const MB = 2 ** 20;
/**
 * Default memory allowance in addition to the heap. It covers the engine's tables, copies of the largest record, and the buffers of user
 * code.
 */
export const BUFFERS_MB = 1_536;
const DISK_MB = 65_536;

export function limitsOf(job: JobLimits, worker: WorkerLimits): Limits {
  const noProgressSeconds = worker.noProgressMs / 1_000;
  const { recordSeconds = noProgressSeconds, taskSeconds = Infinity, heapMb = worker.heapMb } = job;
  const { buffersMb = BUFFERS_MB, executorsMb = Infinity } = worker;
  const memoryMb = Math.min(job.memoryMb ?? heapMb + buffersMb, executorsMb);
  const { diskMb = DISK_MB } = job;
  const stallSeconds = Math.max(recordSeconds, noProgressSeconds);
  return { recordSeconds, taskSeconds, heapMb, memoryMb, diskMb, stallSeconds, fillsWorker: memoryMb === executorsMb };
}
