import type { Counters } from '../counters';
import type { AttemptId } from '../ids';

/** Types of the data that the scheduler stores for its host and never interprets. All values must be JSON-serializable. */
export interface Payloads {
  /** Description of a job. It should be small, because it is kept after the job finishes. */
  readonly spec: unknown;
  /** Input splits and other data that only the job's tasks need. Discarded when the job finishes. */
  readonly input: unknown;
  /** Description of an input record or a reduce key on which user code failed. Those with `stage: 'map'` and one `id` count once. */
  readonly record: unknown;
}

/** Division of a job into tasks, and the rules for running the tasks. */
export interface JobPlan<P extends Payloads = Payloads> {
  readonly input: P['input'];
  /** Number of input files, for clients. Plans of earlier releases lack it. */
  readonly documents?: number | undefined;
  /** Size of each split; estimates are enough. Each split has one map task. */
  readonly splitBytes: readonly number[];
  /** Number of partitions that each map writes; 0 for a job without a reduce phase. */
  readonly partitions: number;
  /** Assignment of partitions to reduce tasks: either `by-size`, or a list with the first partition of each task, ascending from 0. */
  readonly reduceStarts: 'by-size' | readonly number[];
  /**
   * Whether the reduce task may start before the map's result is durable in the journal.
   * Set it only for a job with one map task, one partition and file output. Such a job is safe for two reasons: a new master would plan the
   * same reduce task after a failover, and a lost attempt leaves no partial results.
   */
  readonly earlyReduce?: boolean;
  /** Whether two attempts of one map must have the same output. Ignored for a job without a reduce phase. */
  readonly deterministic: boolean;
  /** Whether a slow task may get a second, concurrent attempt. */
  readonly backups: { readonly map: boolean; readonly reduce: boolean };
  /** Maximum number of records that the job may skip; 0 to fail on the first bad record. */
  readonly skipsMax: number;
  /**
   * Maximum number of concurrent map attempts. To enforce a rate limit for the whole job, divide the limit by this number and apply the
   * result to each attempt.
   */
  readonly mapsRunningMax?: number | undefined;
}

/** Result of a successful attempt. */
export interface AttemptResult<P extends Payloads = Payloads> {
  readonly counters: Counters;
  /** Size of each partition of a map output. Ignored for a task that writes the job's final output. */
  readonly outputBytes: readonly number[];
  /** Digest of a map output, used to detect nondeterministic map functions. An empty digest skips this check. */
  readonly digest: string;
  /** Number of records that this attempt skipped because user code threw. Records on the assignment's skip list are not counted. */
  readonly skippedCount: number;
  /** First few skipped records. `skippedCount` is the total. */
  readonly skipped: readonly P['record'][];
}

/** Final report of an attempt. A worker repeats the report in each registration until a master acknowledges it. */
export type AttemptReport<P extends Payloads = Payloads> = { readonly attempt: AttemptId } & (
  | { readonly kind: 'finished'; readonly result: AttemptResult<P> }
  /** User code threw, hung, exited or exceeded a limit. `record` is present if the worker knows the record at fault. */
  | { readonly kind: 'user-error'; readonly reason: string; readonly record?: P['record'] | undefined }
  /** Error that fails the whole job. Examples: an input file is invalid, or a single attempt would skip more than `skipsMax` records. */
  | { readonly kind: 'input-error'; readonly reason: string }
  /** An input file or the staging folder is missing, or access to it was denied. The cause may be a bad mount on one worker. */
  | { readonly kind: 'path-error'; readonly reason: string }
  /** The attempt failed through no fault of the job: for example, the disk is full, or a newer attempt has claimed the output. */
  | { readonly kind: 'machine-fault'; readonly reason: string }
  /** A reduce attempt could not fetch the map outputs in `sources`. */
  | { readonly kind: 'fetch-failed'; readonly reason: string; readonly sources: readonly AttemptId[] }
  | { readonly kind: 'stopped' }
);

/** Final outcome of a job. */
export type JobOutcome<P extends Payloads = Payloads> =
  | { readonly kind: 'succeeded' }
  | { readonly kind: 'cancelled'; readonly reason: string }
  | {
      readonly kind: 'failed';
      /**
       * Cause of the failure: `user`, `input`, `nondeterministic`, `too-many-skips`, or a cause that the host reported in an event such as
       * `plan-failed`.
       */
      readonly cause: string;
      readonly reason: string;
      readonly attempt?: AttemptId | undefined;
      readonly record?: P['record'] | undefined;
    };
