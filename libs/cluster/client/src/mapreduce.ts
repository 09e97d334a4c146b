import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { type mapreduceV1, serviceDefinition } from '@synod/messages';
import type { GrpcChannels } from '@synod/rpc';
import {
  type CalledMethod,
  type CallOptions,
  type ErrorKind,
  mayResend,
  SynodError,
  type TokenSource,
} from '@synod/runtime';
import type { ProgramBundle } from './mapreduce-bundle';

/** Program, input and output of a MapReduce job. */
export interface JobRequest {
  readonly program: 'wordcount' | 'index' | ProgramBundle;
  /**
   * Input of the job: a glob pattern for files, a folder, or `store:PREFIX` for keys of the store. Paths are absolute or relative to the
   * working folder.
   */
  readonly input: string;
  /** Path of the output folder, which must not exist yet. */
  readonly output: string;
  /** Number of output partitions. By default, the number depends on the size of the input. */
  readonly reducers?: number;
  /** Maximum size of the input of one map task, in bytes; 64 MiB by default. */
  readonly splitBytes?: number;
}

export type JobState = 'planning' | 'mapping' | 'reducing' | 'committing' | 'succeeded' | 'failed' | 'cancelled';

export interface TaskCounts {
  readonly total: number;
  readonly running: number;
  readonly completed: number;
  /** Number of failed attempts. Attempts that were lost because their worker died are not counted. */
  readonly failures: number;
}

/** State of a job, as reported by its master. */
export interface JobProgress {
  readonly jobId: string;
  readonly state: JobState;
  readonly program: string;
  /** User who submitted the job; empty unless the cluster is secure. */
  readonly owner: string;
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
}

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

export interface RunOptions {
  /** Receives the latest state of the job, at most every 100 ms. */
  readonly onProgress?: (progress: JobProgress) => void;
  /** Signal that cancels the job. */
  readonly signal?: AbortSignal;
}

const CALL_MS = 10_000;
/** Time limit for one attempt to submit a job. */
const SUBMIT_MS = 30_000;
/** Maximum number of attempts to reach the master, `RETRY_MS` apart. */
const TRIES = 20;
const RETRY_MS = 250;

/** Runs MapReduce jobs on the master of a cluster. */
export class MapReduceClient {
  private readonly methods = serviceDefinition('synod.mapreduce.v1.MapReduce');

  /**
   * Creates a client for MapReduce jobs.
   * @param masters returns the addresses of the running masters; the first master that answers receives the job
   * @param tokens source of access tokens in a secure cluster; not needed with a user certificate
   */
  constructor(
    private readonly channels: GrpcChannels,
    private readonly masters: () => readonly string[],
    private readonly tokens?: TokenSource,
  ) {}

  /**
   * Runs a job and waits for its end.
   * @throws {SynodError} `already-exists` if the output folder exists; `not-found` if there is no input; `failed-precondition` if a task
   * failed or the job was cancelled; `unavailable` if no master answers or the master restarted during the job; `outcome-unknown` if the
   * job may be running
   */
  async run(request: JobRequest, options: RunOptions = {}): Promise<JobProgress> {
    const { master, jobId } = await this.submit(request);
    const cancel = (): void => void this.cancel(master, jobId).catch(() => undefined);
    options.signal?.addEventListener('abort', cancel, { once: true });
    if (options.signal?.aborted === true) cancel();
    try {
      return await lastOf(this.watch(master, jobId), options.onProgress);
    } finally {
      options.signal?.removeEventListener('abort', cancel);
    }
  }

  /**
   * Submits a job without waiting for its end.
   * @throws {SynodError} `unavailable` with the tried addresses if no master answers; `outcome-unknown` if the job may be running
   */
  async submit(request: JobRequest): Promise<{ master: string; jobId: string }> {
    const spec = jobSpec(request);
    const requestId = randomUUID();
    let refusal: SynodError | undefined;
    /** Master that may already have accepted the job. Retries must go to the same master, or the job could run twice. */
    let asked: string | undefined;
    for (let tries = 0; tries < TRIES; tries++) {
      for (const master of asked === undefined ? this.masters() : [asked]) {
        try {
          const options = { deadlineMs: SUBMIT_MS };
          const { jobId } = await this.call(master, this.methods.SubmitJob, { requestId, spec }, options);
          return { master, jobId };
        } catch (error) {
          if (asked !== undefined && error instanceof SynodError && !mayResend(error, { idempotent: true }))
            throw maybeSubmitted(error);
          refusal = resendable(error);
          if (refusal.kind !== 'outcome-unknown') continue;
          asked = master;
          break;
        }
      }
      await pause(RETRY_MS);
    }
    if (asked !== undefined && refusal !== undefined) throw maybeSubmitted(refusal);
    throw new SynodError('unavailable', refusal?.message ?? 'no MapReduce master is registered; is one running?');
  }

  async job(master: string, jobId: string): Promise<{ job: JobProgress; tasks: TaskStatus[] }> {
    const request = { jobId, withTasks: true };
    const options = { deadlineMs: CALL_MS, idempotent: true };
    const { job, tasks } = await this.call(master, this.methods.GetJob, request, options);
    return { job: progressOf(job), tasks: tasks.map(taskStatus) };
  }

  /** Returns the jobs of a master, oldest first: all running ones, and the most recent finished ones. */
  async list(master: string): Promise<JobProgress[]> {
    const options = { deadlineMs: CALL_MS, idempotent: true };
    const { jobs } = await this.call(master, this.methods.ListJobs, {}, options);
    return jobs.map(progressOf);
  }

  /**
   * Cancels a job, unless it has already ended or is about to end.
   * @returns the state of the job
   */
  async cancel(master: string, jobId: string): Promise<JobProgress> {
    const options = { deadlineMs: CALL_MS, idempotent: true };
    const { job } = await this.call(master, this.methods.CancelJob, { jobId }, options);
    return progressOf(job);
  }

  /**
   * Yields a job's progress, at most once every 100 ms, until the job ends.
   * @param signal stops the iteration by throwing the abort reason; the job keeps running
   * @throws {SynodError} after the final update, if the job failed or was cancelled
   */
  async *watch(master: string, jobId: string, signal?: AbortSignal): AsyncGenerator<JobProgress> {
    const options = { idempotent: true, ...(signal === undefined ? {} : { signal }) };
    let latest: mapreduceV1.Job__Output | null = null;
    for (let tries = 1; ; tries++) {
      const token = this.tokens?.token;
      try {
        const updates = this.channels.callServerStream(
          master,
          this.methods.WatchJob,
          { jobId },
          signed(options, token),
        );
        for await (const { job } of updates) {
          tries = 1;
          latest = job;
          yield progressOf(job);
        }
      } catch (error) {
        signal?.throwIfAborted();
        if (tries < TRIES && (await this.renewedAfter(error, token))) continue;
        const failure = watchFailure(error, jobId);
        if (tries === TRIES) throw failure;
      }
      if (latest?.state === 'JOB_STATE_SUCCEEDED') return;
      if (latest !== null && ENDED.has(STATES[latest.state]))
        throw new SynodError(failureKindOf(latest), latest.reason);
      await pause(RETRY_MS);
    }
  }

  /** Calls a unary method. If the master rejects the token, logs in and calls once more. */
  private async call<Request, Response>(
    master: string,
    method: CalledMethod<Request, Response>,
    request: NoInfer<Request>,
    options: CallOptions & { readonly deadlineMs: number },
  ): Promise<Response> {
    const token = this.tokens?.token;
    try {
      return await this.channels.callUnary(master, method, request, signed(options, token));
    } catch (error) {
      if (!(await this.renewedAfter(error, token))) throw error;
      return this.channels.callUnary(master, method, request, signed(options, this.tokens?.token));
    }
  }

  /** Logs in again if `error` says that the token is invalid. Returns whether the client now has a different token. */
  private async renewedAfter(error: unknown, token: string | undefined): Promise<boolean> {
    if (!(error instanceof SynodError) || error.kind !== 'unauthenticated') return false;
    return (await this.tokens?.renewToken(token)) !== token;
  }
}

function signed<Options extends CallOptions>(options: Options, token: string | undefined): Options {
  return token === undefined ? options : { ...options, metadata: { token } };
}

/** Returns an `outcome-unknown` error for a job submission whose retry failed. The master may have accepted the first attempt. */
function maybeSubmitted(cause: SynodError): SynodError {
  return new SynodError('outcome-unknown', `the job may be running; its repeat failed: ${cause.message}`, { cause });
}

/** Returns the error of a failed job watch if a retry is possible. Throws otherwise. */
function watchFailure(error: unknown, jobId: string): SynodError {
  if (!(error instanceof SynodError) || error.kind !== 'not-found') return resendable(error);
  throw new SynodError('unavailable', `the master restarted and gave up job ${jobId}; run it again`, { cause: error });
}

/** Waits for the end of a job. Returns its last state. */
export async function lastOf<T>(states: AsyncIterable<T>, onProgress?: (progress: T) => void): Promise<T> {
  let last: T | undefined;
  for await (const state of states) {
    last = state;
    onProgress?.(state);
  }
  return last as T;
}

const STORE = 'store:';

function jobSpec({ program, input, output, reducers, splitBytes }: JobRequest): mapreduceV1.JobSpec {
  return {
    ...(typeof program === 'object'
      ? { user: { name: program.name, bundle: program.bundle } }
      : { builtIn: program === 'wordcount' ? 'BUILT_IN_PROGRAM_WORDCOUNT' : 'BUILT_IN_PROGRAM_INDEX' }),
    ...(input.startsWith(STORE)
      ? { store: { prefix: Buffer.from(input.slice(STORE.length)) } }
      : { files: { glob: path.resolve(input) } }),
    output: path.resolve(output),
    reducers: reducers ?? 0,
    splitBytes: splitBytes ?? 0,
  };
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
const ENDED: ReadonlySet<JobState> = new Set<JobState>(['succeeded', 'failed', 'cancelled']);
const NO_TASKS: TaskCounts = { total: 0, running: 0, completed: 0, failures: 0 };

function progressOf(job: mapreduceV1.Job__Output | null): JobProgress {
  if (job === null) throw new SynodError('corrupt', 'the master answered without a job');
  const { jobId, program, owner, output, reason, documents, mapsRerun, workers } = job;
  return {
    ...{ jobId, program, owner, output, reason, documents, mapsRerun, workers },
    state: STATES[job.state],
    inputBytes: Number(job.inputBytes),
    snapshotTs: BigInt(job.snapshotTs),
    maps: job.maps ?? NO_TASKS,
    reduces: job.reduces ?? NO_TASKS,
    counters: Object.fromEntries(Object.entries(job.counters).map(([name, value]) => [name, Number(value)])),
    elapsedMs: Number(job.elapsedMs),
  };
}

function taskStatus(task: mapreduceV1.Task__Output): TaskStatus {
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
  'corrupt',
]);

function failureKindOf({ failureKind }: mapreduceV1.Job__Output): ErrorKind {
  return FAILURE_KINDS.has(failureKind) ? (failureKind as ErrorKind) : 'failed-precondition';
}

/**
 * Returns `error` if it is retryable. Retries are safe, because the master runs each job only once.
 * @throws `error` if it is not retryable
 */
function resendable(error: unknown): SynodError {
  if (error instanceof SynodError && mayResend(error, { idempotent: true })) return error;
  throw error;
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
