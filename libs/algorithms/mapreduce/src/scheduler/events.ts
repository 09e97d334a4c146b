import type { AttemptId, JobId, WorkerId } from '../ids';
import type { JournalWrite } from './journal';
import type { AttemptReport, JobPlan, Payloads } from './model';

/** State that a worker announces at the start of each session. */
export interface Registration<P extends Payloads = Payloads> {
  readonly worker: WorkerId;
  /** Id of the worker's node. A node runs only one worker at a time, so the master treats any earlier worker on this node as dead. */
  readonly node: string;
  /** Address from which reduce attempts fetch map outputs. */
  readonly address: string;
  readonly slots: number;
  /** Attempts that are running or waiting for a slot. */
  readonly running: readonly AttemptId[];
  /** Map outputs on the worker's disk. */
  readonly outputs: readonly AttemptId[];
  /** Final reports of attempts that the worker must send again, because no master has acknowledged them. */
  readonly reports: readonly AttemptReport<P>[];
  /** Jobs for which the worker still has state. A job may be omitted if another field of this object already refers to it. */
  readonly jobs: readonly JobId[];
}

/** Input event of the scheduler. The host forwards a worker's messages in order, and only from that worker's latest session. */
export type SchedulerEvent<P extends Payloads = Payloads> =
  /** Passage of time. The host sends a tick right after creating the scheduler, and then every `TICK_MS` while a job runs. */
  | {
      readonly kind: 'tick';
      /** Time that absent workers get beyond `RECONNECT_MS` and `ADOPTION_MS`, because nodes have been slow lately. */
      readonly graceMs?: number;
    }
  /** All journal writes up to and including `position` are durable. */
  | { readonly kind: 'journaled'; readonly position: number }

  // Events of jobs.
  /**
   * A client has submitted a job. If the event includes no plan, the scheduler requests one with a `plan` effect. For a duplicate
   * submission, the scheduler only emits `accepted` again.
   */
  | {
      readonly kind: 'submit';
      readonly job: JobId;
      readonly owner: string;
      readonly spec: P['spec'];
      readonly plan?: JobPlan<P> | undefined;
    }
  | { readonly kind: 'planned'; readonly job: JobId; readonly plan: JobPlan<P> }
  | {
      readonly kind: 'plan-failed' | 'open-failed' | 'commit-failed';
      readonly job: JobId;
      readonly cause: string;
      readonly reason: string;
    }
  | { readonly kind: 'opened' | 'committed' | 'released'; readonly job: JobId }
  /**
   * Request to cancel a job. Ignored once the job has begun to commit its output. The host answers the client when the scheduler emits the
   * `ended` effect.
   */
  | { readonly kind: 'cancel'; readonly job: JobId; readonly reason: string }

  // Events of workers.
  | ({ readonly kind: 'register' } & Registration<P>)
  | { readonly kind: 'report'; readonly worker: WorkerId; readonly report: AttemptReport<P> }
  /** An attempt has processed `fraction` of its input, from 0 to 1. */
  | { readonly kind: 'progress'; readonly worker: WorkerId; readonly attempt: AttemptId; readonly fraction: number }
  /** A worker has disconnected. It keeps its tasks if it registers again within `RECONNECT_MS`. */
  | { readonly kind: 'worker-disconnected'; readonly worker: WorkerId }
  /** The host has closed a worker's session, because the worker died or was silent for too long. The worker may register again later. */
  | { readonly kind: 'worker-lost'; readonly worker: WorkerId; readonly reason: string };

/** Map outputs that a reduce attempt must fetch from one worker. */
export interface MapSource {
  readonly address: string;
  readonly attempts: readonly AttemptId[];
}

/** Command that tells a worker to run an attempt. A worker without a free slot queues the attempt. */
export interface Assignment<P extends Payloads = Payloads> {
  readonly worker: WorkerId;
  readonly job: JobId;
  readonly attempt: AttemptId;
  /** Index of the task. For a map, also the index of the split. */
  readonly index: number;
  /** Whether the worker saves its input position before each record. After a crash or a hang, the position identifies the bad record. */
  readonly careful: boolean;
  /** Records that must not be passed to user code. */
  readonly skip: readonly P['record'][];
}

/** Message to a worker. The host may drop the message only if the worker's session ends. */
export type WorkerEffect<P extends Payloads = Payloads> =
  | ({ readonly kind: 'assign-map' } & Assignment<P>)
  | ({
      readonly kind: 'assign-reduce';
      readonly partitions: { readonly start: number; readonly end: number };
      readonly sources: readonly MapSource[];
    } & Assignment<P>)
  /** Command that tells a worker to stop an attempt. The attempt occupies its slot until its final report reaches the master. */
  | { readonly kind: 'stop'; readonly worker: WorkerId; readonly attempt: AttemptId }
  /** Stops an attempt only if the attempt still waits for a slot. */
  | { readonly kind: 'recall'; readonly worker: WorkerId; readonly attempt: AttemptId }
  /** Acknowledgement of an attempt's final report. The worker may now discard the report. */
  | { readonly kind: 'acknowledge'; readonly worker: WorkerId; readonly attempt: AttemptId }
  /** Deletes a map output. */
  | { readonly kind: 'discard'; readonly worker: WorkerId; readonly attempt: AttemptId }
  /** Command that tells a worker to stop a job's attempts and to delete their outputs and reports. The worker does not reply. */
  | { readonly kind: 'forget-job'; readonly worker: WorkerId; readonly job: JobId };

/**
 * Work that the host must start at once; the scheduler has already waited for any required journal write. `plan`, `open`, `commit` and
 * `release` must be idempotent, because the next master may repeat them.
 */
export type SchedulerEffect<P extends Payloads = Payloads> =
  | WorkerEffect<P>
  /**
   * Appends a write to the journal. The host must perform the writes in order of `position`, and must stop once a master with a higher
   * epoch exists. The host answers with `journaled`.
   */
  | { readonly kind: 'journal'; readonly position: number; readonly write: JournalWrite<P> }
  /** Confirms to the submitting client that the job was accepted. */
  | { readonly kind: 'accepted'; readonly job: JobId }
  /** Divides the job's input into splits. The host answers with `planned` or `plan-failed`. */
  | { readonly kind: 'plan'; readonly job: JobId }
  /** Prepares the job's output for writing. The host answers with `opened` or `open-failed`. */
  | { readonly kind: 'open'; readonly job: JobId }
  /** Atomically publishes the output files of the attempts in `parts`. The host answers with `committed` or `commit-failed`. */
  | { readonly kind: 'commit'; readonly job: JobId; readonly parts: readonly AttemptId[] }
  /** Closes the job's output, and frees the job's resources: staging folder, token and snapshot. The host answers with `released`. */
  | { readonly kind: 'release'; readonly job: JobId }
  /** Notifies clients that the job has finished and its outcome is available. */
  | { readonly kind: 'ended'; readonly job: JobId }
  /** Notifies the host that a finished job was evicted from the job history. */
  | { readonly kind: 'evicted'; readonly job: JobId };
