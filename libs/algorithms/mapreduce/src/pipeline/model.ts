import type { JobId } from '../ids';
import type { JobOutcome, Payloads } from '../scheduler/model';
import type { JobView } from '../scheduler/views';

/** Types of the data that the machines store for their host. All values must be JSON-serializable. */
export interface PipelinePayloads extends Payloads {
  /** Description of a pipeline, from which the host makes the job of each stage. */
  readonly pipeline: unknown;
  /** Facts that the host notes at the release, and that a retry needs. */
  readonly remains?: unknown;
}

/** Those payloads that the scheduler knows. */
export type JobsOf<P extends Payloads> = Pick<P, keyof Payloads>;

export interface StageNode {
  readonly name: string;
  /** Id of the stage's job. No other job has it, not even a stage of an earlier pipeline with the same id. */
  readonly job: JobId;
  /** Indexes of the stages whose output this stage reads. Each is below this stage's own index. */
  readonly after: readonly number[];
}

/** Everything that is fixed when a pipeline is accepted. */
export interface PipelineGraph<P extends PipelinePayloads = PipelinePayloads> {
  readonly pipeline: JobId;
  readonly owner: string;
  readonly spec: P['pipeline'];
  readonly stages: readonly StageNode[];
  /** Place of the data that passes between the stages. No other pipeline ever has it. Absent if no data passes. */
  readonly scratch?: string | undefined;
}

/** State of a stage's job. The spec is left out, because it follows from the pipeline's. */
export type StageView<P extends Payloads = Payloads> = Omit<JobView<JobsOf<P>>, 'spec'>;

/** State of a pipeline for clients. Plain JSON. */
export interface PipelineView<P extends PipelinePayloads = PipelinePayloads> extends PipelineGraph<P> {
  readonly phase: 'checking' | 'running' | 'releasing' | 'ended';
  /** Outcome of the pipeline. Present only in the phase `ended`. */
  readonly outcome?: JobOutcome<JobsOf<P>> | undefined;
  /** Present only in a pipeline that has failed or was cancelled. Old data: absent in those of 0.5.0. */
  readonly remains?: P['remains'] | undefined;
  readonly submittedMs: number;
  readonly elapsedMs: number;
  /** State of each stage's job, in the order of `stages`; null if the stage has not started. */
  readonly jobs: readonly (StageView<P> | null)[];
}

/** Read access to the scheduler that runs the stages. */
export interface StageJobs<P extends Payloads> {
  spec(job: JobId): P['spec'] | undefined;
  view(job: JobId): JobView<JobsOf<P>> | undefined;
  skipped(job: JobId): readonly P['record'][];
}

export type PipelineEvent<P extends PipelinePayloads = PipelinePayloads> =
  /** Passage of time. The host sends a tick right after creating the machine, and then regularly while a pipeline runs. */
  | { readonly kind: 'tick' }
  /** All journal writes up to and including `position` are durable. */
  | { readonly kind: 'journaled'; readonly position: number }
  /** A client has submitted a pipeline. For a duplicate, the machine only emits `accepted` again. */
  | { readonly kind: 'submit'; readonly graph: PipelineGraph<P> }
  | { readonly kind: 'checked'; readonly pipeline: JobId }
  | { readonly kind: 'released'; readonly pipeline: JobId; readonly remains?: P['remains'] }
  | { readonly kind: 'check-failed'; readonly pipeline: JobId; readonly cause: string; readonly reason: string }
  | { readonly kind: 'cancel'; readonly pipeline: JobId; readonly reason: string }
  /** The scheduler has emitted `ended` for a job. The host sends this event before the scheduler's next step, which may evict the job. */
  | { readonly kind: 'job-ended'; readonly job: JobId };

/** Work that the host must start at once. `check` and `release` must be idempotent, because the next master may repeat them. */
export type PipelineEffect<P extends PipelinePayloads = PipelinePayloads> =
  /** Appends a write to the scheduler's journal, in one order with the scheduler's own writes. The host answers with `journaled`. */
  | { readonly kind: 'journal'; readonly position: number; readonly write: PipelineWrite<P> }
  /** Confirms to the submitting client that the pipeline was accepted. */
  | { readonly kind: 'accepted'; readonly pipeline: JobId }
  /** Looks for mistakes in the inputs and outputs of all stages. The host answers with `checked` or `check-failed`. */
  | { readonly kind: 'check'; readonly pipeline: JobId }
  /** Submits a stage's job to the scheduler. An overloaded host does nothing, and the next tick repeats the effect. */
  | { readonly kind: 'start-stage'; readonly pipeline: JobId; readonly index: number; readonly job: JobId }
  | { readonly kind: 'cancel-stage'; readonly pipeline: JobId; readonly job: JobId; readonly reason: string }
  /** Removes the scratch data, and frees the token and the snapshot. The host answers with `released`. */
  | { readonly kind: 'release'; readonly pipeline: JobId }
  /** Notifies clients that the pipeline's outcome is available. */
  | { readonly kind: 'ended'; readonly pipeline: JobId }
  /** Notifies the host that a finished pipeline has left the history. */
  | { readonly kind: 'evicted'; readonly pipeline: JobId };

/** Journal entry, as plain JSON. The start of a stage needs no entry, because the scheduler's journal has the stage's job. */
export type PipelineEntry<P extends PipelinePayloads = PipelinePayloads> = { readonly pipeline: JobId } & (
  | { readonly kind: 'submitted'; readonly graph: PipelineGraph<P>; readonly atMs: number }
  /** End of a stage's job. The entry outlasts the job's place in the scheduler's history (invariant `finished-stage-runs-once`). */
  | {
      readonly kind: 'stage';
      readonly index: number;
      readonly view: StageView<P>;
      readonly skipped: readonly P['record'][];
    }
  /** Decision to stop early, because of a failure or a cancellation. */
  | { readonly kind: 'decided'; readonly outcome: JobOutcome<JobsOf<P>> }
  | { readonly kind: 'ended'; readonly view: PipelineView<P>; readonly skipped: readonly P['record'][] }
);

export type PipelineWrite<P extends PipelinePayloads = PipelinePayloads> =
  | { readonly kind: 'put'; readonly key: string; readonly entry: PipelineEntry<P> }
  | { readonly kind: 'erase'; readonly prefix: string };

export const runningPrefix = (pipeline: JobId): string => `${pipeline}/running/`;

export function keyOf(entry: PipelineEntry): string {
  if (entry.kind === 'ended') return `${entry.pipeline}/ended`;
  return runningPrefix(entry.pipeline) + (entry.kind === 'stage' ? `stage/${entry.index}` : entry.kind);
}
