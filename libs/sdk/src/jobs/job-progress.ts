import type { mapreduceV1 } from '@synod/messages';
import { type ErrorKind, SynodError } from '@synod/runtime';
import type { JobState } from '../api/jobs';

export interface TaskCounts {
  readonly total: number;
  readonly running: number;
  readonly completed: number;
  /** Number of failed task attempts, excluding attempts that ended because their worker died. */
  readonly failures: number;
}

/** State of a job, as reported by its master. */
export interface JobStatus {
  readonly jobId: string;
  readonly state: JobState;
  readonly program: string;
  /** User who submitted the job; empty unless the cluster is secure. */
  readonly owner: string;
  /** Empty for the default namespace. */
  readonly namespace: string;
  readonly output: string;
  /** Reason why the job failed or was cancelled; otherwise empty. */
  readonly reason: string;
  readonly documents: number;
  readonly inputBytes: number;
  /** Timestamp at which the job reads its input from the store; 0 if the input is in files. */
  readonly snapshotTs: bigint;
  readonly maps: TaskCounts;
  readonly reduces: TaskCounts;
  /** Number of finished map tasks that ran again because their output was lost. */
  readonly mapsRerun: number;
  /** Final values of the job's counters, summed over all successful attempts. */
  readonly counters: Readonly<Record<string, number>>;
  readonly workers: readonly JobWorker[];
  readonly elapsedMs: number;
  /** Fraction of the work that is finished, from 0 to 1. */
  readonly progress: number;
  /** Estimate of the time left, if an estimate is possible. */
  readonly remainingMs: number | undefined;
  /** Record or key that made the job fail, if known. */
  readonly badRecord: BadRecord | undefined;
  /** Number of records and keys that were skipped after a failure. */
  readonly skipped: number;
  /** Number of task attempts that failed because of a machine fault, not because of the job's code. */
  readonly machineFaults: number;
  /** Cause of the latest machine fault; otherwise empty. */
  readonly lastFault: string;
  /** Number of backup (speculative) attempts that were started for slow tasks. */
  readonly backups: number;
  /** Node id of the leading master. */
  readonly master: string;
  /** Epoch of the leading master. It increases with each change of leader. */
  readonly epoch: number;
  /** Time of submission, in milliseconds since 1970. */
  readonly submittedAtMs: number;
  /** Stages of a pipeline, each after those that it reads; empty for any other job. */
  readonly stages: readonly StageStatus[];
  /** Id of the pipeline if the job is one of its stages; otherwise empty. */
  readonly parent: string;
}

/** State of one stage of a pipeline. A stage that has not started is `waiting`, and has no job id. */
export type StageStatus = Omit<mapreduceV1.StageStatus__Output, 'state' | 'rows' | 'elapsedMs'> & {
  readonly state: JobState | 'waiting';
  readonly rows: number;
  readonly elapsedMs: number;
};

/** Record or key on which user code failed. */
export type BadRecord = Omit<mapreduceV1.BadRecord__Output, 'offset'> & { readonly offset: number };

/** Console output of one attempt. */
export type AttemptLog = Omit<mapreduceV1.AttemptLog__Output, 'droppedBytes'> & { readonly droppedBytes: number };

/** Start, end and outcome of one task attempt. The times are in milliseconds since 1970. */
export type AttemptSpan = Omit<mapreduceV1.AttemptSpan__Output, 'startedMs' | 'endedMs'> & {
  readonly startedMs: number;
  readonly endedMs: number;
};

/** State of one worker in a job. */
export interface JobWorker {
  readonly nodeId: string;
  readonly runningMaps: number;
  readonly runningReduces: number;
  /** Number of map outputs on this worker that the job still needs. */
  readonly unfetchedMapOutputs: number;
}

export interface TaskStatus {
  readonly kind: 'map' | 'reduce';
  readonly index: number;
  readonly state: 'idle' | 'running' | 'completed';
  readonly attempt: string;
  readonly nodeId: string;
  readonly attempts: number;
  readonly failures: number;
  readonly outputsLost: number;
}

const STATES: Readonly<Record<mapreduceV1.JobState__Output, JobState>> = {
  JOB_STATE_UNSPECIFIED: 'planning',
  JOB_STATE_PLANNING: 'planning',
  JOB_STATE_MAPPING: 'mapping',
  JOB_STATE_REDUCING: 'reducing',
  JOB_STATE_COMMITTING: 'committing',
  JOB_STATE_SUCCEEDED: 'succeeded',
  JOB_STATE_FAILED: 'failed',
  JOB_STATE_CANCELLED: 'cancelled',
};
const NO_TASKS: TaskCounts = { total: 0, running: 0, completed: 0, failures: 0 };

export function progressOf(job: mapreduceV1.Job__Output | null): JobStatus {
  if (job === null) throw new SynodError('corrupt', 'the master answered without a job');
  const { jobId, program, owner, namespace, output, reason, documents, mapsRerun, workers } = job;
  const { progress, skipped, machineFaults, lastFault, backups, master } = job;
  return {
    ...{ jobId, program, owner, namespace, output, reason, documents, mapsRerun, workers },
    ...{ progress, skipped, machineFaults, lastFault, backups, master },
    state: STATES[job.state],
    inputBytes: Number(job.inputBytes),
    snapshotTs: BigInt(job.snapshotTs),
    maps: job.maps ?? NO_TASKS,
    reduces: job.reduces ?? NO_TASKS,
    counters: Object.fromEntries(Object.entries(job.counters).map(([name, value]) => [name, Number(value)])),
    elapsedMs: Number(job.elapsedMs),
    remainingMs: job.remainingMs === undefined ? undefined : Number(job.remainingMs),
    badRecord: job.badRecord === null ? undefined : badRecordOf(job.badRecord),
    epoch: Number(job.epoch),
    submittedAtMs: Number(job.submittedAtMs),
    stages: job.stages.map(stageOf),
    parent: job.parent,
  };
}

function stageOf(stage: mapreduceV1.StageStatus__Output): StageStatus {
  const state = stage.state === 'JOB_STATE_UNSPECIFIED' ? 'waiting' : STATES[stage.state];
  return { ...stage, state, rows: Number(stage.rows), elapsedMs: Number(stage.elapsedMs) };
}

/** Returns a share of the work in percent. Only success gives 100. */
export function percentOf(state: StageStatus['state'], share: number): number {
  return state === 'succeeded' ? 100 : Math.min(99, Math.floor(share * 100));
}

export function badRecordOf(record: mapreduceV1.BadRecord__Output): BadRecord {
  return { ...record, offset: Number(record.offset) };
}

export function attemptSpanOf(span: mapreduceV1.AttemptSpan__Output): AttemptSpan {
  return { ...span, startedMs: Number(span.startedMs), endedMs: Number(span.endedMs) };
}

export function taskStatus(task: mapreduceV1.Task__Output): TaskStatus {
  const { index, attempt, nodeId, attempts, failures, outputsLost } = task;
  const kind = task.kind === 'TASK_KIND_REDUCE' ? 'reduce' : 'map';
  const state =
    task.state === 'TASK_STATE_COMPLETED' ? 'completed' : task.state === 'TASK_STATE_RUNNING' ? 'running' : 'idle';
  return { kind, state, index, attempt, nodeId, attempts, failures, outputsLost };
}

const FAILURE_KINDS: ReadonlySet<string> = new Set<ErrorKind>([
  'invalid-argument',
  'not-found',
  'already-exists',
  'unauthenticated',
  'permission-denied',
  'unavailable',
  'overloaded',
  'disputed',
  'corrupt',
]);

/** Returns the error for a job that failed or was cancelled. */
export function failureOf({ failureKind, reason }: mapreduceV1.Job__Output): SynodError {
  return new SynodError(FAILURE_KINDS.has(failureKind) ? (failureKind as ErrorKind) : 'failed-precondition', reason);
}
