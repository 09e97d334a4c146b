import type { AttemptId, WorkerId } from './ids';
import type { AttemptResult } from './task-table';

/** Event from the master to a job's scheduler. Events may be late or duplicated, or come from a worker already considered lost. */
export type SchedulerEvent =
  /** Offer of free task slots from a worker. A worker joins the job with its first offer. */
  | { readonly kind: 'offer'; readonly worker: WorkerId; readonly slots: number }
  /** A worker's session has ended. Its map outputs are now unreachable, and its id is never reused. */
  | { readonly kind: 'worker-lost'; readonly worker: WorkerId }
  /** An attempt has succeeded, and its output is durable. The output of a map is on the worker; the output of a reduce is in the staging folder. */
  | {
      readonly kind: 'attempt-finished';
      readonly worker: WorkerId;
      readonly attempt: AttemptId;
      readonly result: AttemptResult;
    }
  | {
      readonly kind: 'attempt-failed';
      readonly worker: WorkerId;
      readonly attempt: AttemptId;
      readonly reason: string;
      /** Whether another attempt would fail in the same way, for example because the user's code has no map function. */
      readonly fatal: boolean;
    }
  /** A reduce attempt has stopped, because it could not fetch the listed map outputs. */
  | {
      readonly kind: 'fetch-failed';
      readonly worker: WorkerId;
      readonly attempt: AttemptId;
      readonly sources: readonly AttemptId[];
      readonly reason: string;
    }
  /** The `commit-output` step has finished: all of the job's output files have their final names. */
  | { readonly kind: 'output-committed' }
  | { readonly kind: 'output-failed'; readonly reason: string }
  | { readonly kind: 'cancel'; readonly reason: string };

/** Map output that a reduce attempt must fetch. */
export interface MapOutput {
  readonly attempt: AttemptId;
  readonly worker: WorkerId;
  /** Number of bytes that the reduce attempt must fetch. */
  readonly bytes: number;
}

/** Final outcome of a job. */
export type JobOutcome =
  | { readonly kind: 'succeeded' }
  | { readonly kind: 'failed'; readonly reason: string }
  | { readonly kind: 'cancelled'; readonly reason: string };

/** Instruction that the scheduler gives to the master. */
export type SchedulerEffect =
  | { readonly kind: 'assign-map'; readonly worker: WorkerId; readonly attempt: AttemptId; readonly split: number }
  | {
      readonly kind: 'assign-reduce';
      readonly worker: WorkerId;
      readonly attempt: AttemptId;
      readonly partition: number;
      readonly sources: readonly MapOutput[];
    }
  /** Stops an attempt. Its slot becomes free when the worker confirms the stop. */
  | { readonly kind: 'stop'; readonly worker: WorkerId; readonly attempt: AttemptId }
  /** Deletes the output of an attempt that finished too late to be used. */
  | { readonly kind: 'discard'; readonly worker: WorkerId; readonly attempt: AttemptId }
  /** Publishes the output files of all reduce tasks atomically. `parts` lists one attempt for each partition, in order. */
  | { readonly kind: 'commit-output'; readonly parts: readonly AttemptId[] }
  /** The job has ended. Workers may delete all files of the job. */
  | { readonly kind: 'finished'; readonly outcome: JobOutcome };
