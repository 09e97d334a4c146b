import type { Counters } from '../counters';
import type { AttemptId, JobId, TaskKind } from '../ids';
import type { JobOutcome, Payloads } from './model';

/** Maximum number of skipped records that a job lists individually. Further skipped records are only counted. */
export const SKIPPED_LISTED_MAX = 1_000;

/** Phase of a job. A job returns from `reducing` to `mapping` if a map output is lost. */
export type JobPhase = 'planning' | 'mapping' | 'reducing' | 'committing' | 'releasing' | 'ended';

export interface TaskCounts {
  readonly total: number;
  readonly running: number;
  readonly completed: number;
  /** Number of errors in user code. */
  readonly failures: number;
}

/** Failure that was retried and did not count against the job. */
export interface MachineFault {
  readonly node: string;
  readonly reason: string;
  readonly atMs: number;
}

/** Summary of a job's running attempts and map outputs on one worker. */
export interface WorkerView {
  readonly node: string;
  readonly runningMaps: number;
  readonly runningReduces: number;
  /** Number of map outputs that a reduce may still have to fetch. */
  readonly mapOutputs: number;
}

/** State of a job for clients. Plain JSON. */
export interface JobView<P extends Payloads = Payloads> {
  readonly job: JobId;
  readonly owner: string;
  readonly spec: P['spec'];
  readonly phase: JobPhase;
  /** Outcome of the job. Present only in the phase `ended`. */
  readonly outcome?: JobOutcome<P> | undefined;
  readonly submittedMs: number;
  readonly elapsedMs: number;
  readonly inputBytes: number;
  /** Number of input files, if the job's plan has it. */
  readonly documents?: number | undefined;
  /** Estimated share of the work that is done, from 0 to 1. */
  readonly progress: number;
  /** Estimated time until the job's end. Absent while no estimate is possible. */
  readonly remainingMs?: number | undefined;
  readonly maps: TaskCounts;
  readonly reduces: TaskCounts;
  /** First partition of each reduce task. Empty until every map task has completed at least once. */
  readonly reduceStarts: readonly number[];
  /** Number of map outputs that were lost. */
  readonly mapsRerun: number;
  readonly counters: Counters;
  readonly skippedCount: number;
  readonly workers: readonly WorkerView[];
  /** Number of backup attempts since the last master failover. */
  readonly backupCount: number;
  /** Number of machine faults since the last master failover. */
  readonly faultCount: number;
  /** Latest machine faults, oldest first. */
  readonly faults: readonly MachineFault[];
}

export interface TaskView {
  readonly kind: TaskKind;
  readonly index: number;
  readonly state: 'idle' | 'running' | 'completed';
  /**
   * Id of the task's running or committed attempt, and the node that the attempt was assigned to. Both are empty while the task is idle.
   */
  readonly attempt: AttemptId;
  readonly node: string;
  readonly attempts: number;
  readonly failures: number;
  readonly outputsLost: number;
}
