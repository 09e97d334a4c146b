import type { ExecutorReport, MapOrder, ReduceOrder } from '@synod/engine';
import type { JobId } from '@synod/mapreduce';

type ExecutorPaths = 'scratchPrefix' | 'placeFile';

export interface TracedOrder {
  /** Trace context of the attempt's span; absent if the job is not traced. */
  readonly traceparent?: string | undefined;
}

/** Instruction for running an attempt. It omits the file paths that are specific to the executor. */
export type TaskOrder = (Omit<MapOrder, ExecutorPaths> | Omit<ReduceOrder, ExecutorPaths>) & TracedOrder;

/** Attempt that the worker hands to its pool of executors. */
export interface Assignment {
  readonly job: JobId;
  readonly order: TaskOrder;
  /** True if the executor must write each record's location to a file before user code sees the record. */
  readonly careful: boolean;
  /** Receiver of the attempt's console output. */
  readonly print: (text: string) => void;
}

export type AttemptEnd = Exclude<ExecutorReport, { kind: 'ready' | 'progress' }> | typeof STOPPED;

export const STOPPED = { kind: 'stopped' } as const;

/** Returns an attempt failure that is blamed on the machine. Such a failure does not count against the job. */
export function machineFault(cause: unknown): AttemptEnd {
  return {
    kind: 'failed',
    failure: { kind: 'machine', message: cause instanceof Error ? cause.message : String(cause) },
  };
}
