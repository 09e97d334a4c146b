import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { type mapreduceV1, serviceDefinition } from '@synod/messages';
import type { GrpcChannels } from '@synod/rpc';
import { type CalledMethod, SynodError, type TokenSource } from '@synod/runtime';
import {
  type AttemptLog,
  type AttemptSpan,
  attemptSpanOf,
  type BadRecord,
  badRecordOf,
  failureOf,
  type JobProgress,
  progressOf,
  type TaskStatus,
  taskStatus,
} from './job-progress';
import { type JobRequest, jobSpec } from './job-request';
import { LeaderSearch, type Masters } from './leader-search';

export interface RunOptions {
  /** Receives the latest state of the job, at most every 100 ms. */
  readonly onProgress?: (progress: JobProgress) => void;
}

/** Options for each attempt of a read-only call. */
const READ = { deadlineMs: 10_000, idempotent: true };
/** Options for each attempt of a call that starts or stops a job. */
const CHANGE = { deadlineMs: 30_000, idempotent: false };
/** Time limit for finding the leading master. Long enough for a standby master to take over. */
const CALL_PATIENCE_MS = 10_000;
/**
 * Time limits for watching a job. The retry period (`patienceMs`) is long enough for a master to restart. The idle timeout (`silenceMs`)
 * can be short, because a healthy master sends an update every second.
 */
const WATCH = { patienceMs: 15_000, silenceMs: 5_000 };
/** Time limits for reading a job's logs. The idle timeout is long, because the master may have to wait for a slow worker. */
const LOGS = { patienceMs: CALL_PATIENCE_MS, silenceMs: 60_000 };

/** Runs MapReduce jobs. Every call finds the leading master, and survives a change of leader. */
export class MapReduceClient {
  private readonly methods = serviceDefinition('synod.mapreduce.v1.MapReduce');
  private readonly masters: Masters;
  private readonly closing = new AbortController();

  /**
   * Creates a client for MapReduce jobs.
   * @param addresses returns the addresses of the running masters
   * @param tokens source of access tokens in a secure cluster; not needed with a user certificate
   */
  constructor(
    private readonly channels: GrpcChannels,
    addresses: () => readonly string[],
    tokens?: TokenSource,
  ) {
    this.masters = { addresses, tokens, closed: this.closing.signal };
    setMaxListeners(0, this.closing.signal); // Each open stream listens.
  }

  /** Ends all watches, and stops repeating calls. The jobs keep running. */
  close(): void {
    this.closing.abort(new SynodError('unavailable', 'the client is closed'));
  }

  /** Submits a job and waits for its end. Throws the errors of `submit` and `watch`. */
  async run(request: JobRequest, { onProgress }: RunOptions = {}): Promise<JobProgress> {
    return lastOf(this.watch(await this.submit(request)), onProgress);
  }

  /**
   * Submits a job, and returns the job's id.
   * @param signal stops the search for a master
   * @throws {SynodError} `already-exists` if the output folder exists; `not-found` if there is no input; `unavailable` if no master
   * answers; `outcome-unknown` if the job may be running
   */
  async submit(request: JobRequest, signal?: AbortSignal): Promise<string> {
    const submission = { requestId: randomUUID(), spec: jobSpec(request) };
    const { jobId, leader } = await this.call(this.methods.SubmitJob, submission, CHANGE, signal);
    // An unknown address may be out of this client's reach.
    if (this.masters.addresses().includes(leader)) this.masters.preferred = leader;
    return jobId;
  }

  /** Restarts a failed or cancelled job. Returns the id of the new job, and a description of the work that will be repeated. */
  retry(jobId: string, signal?: AbortSignal): Promise<{ jobId: string; repeats: string }> {
    return this.call(this.methods.RetryJob, { requestId: randomUUID(), jobId }, CHANGE, signal);
  }

  /** Cancels a job, unless the job has ended or is committing. Returns the state of the job. */
  async cancel(jobId: string, signal?: AbortSignal): Promise<JobProgress> {
    return progressOf((await this.call(this.methods.CancelJob, { jobId }, CHANGE, signal)).job);
  }

  async job(jobId: string): Promise<JobProgress> {
    return progressOf((await this.call(this.methods.GetJob, { jobId }, READ)).job);
  }

  async tasks(jobId: string): Promise<TaskStatus[]> {
    return (await this.call(this.methods.GetJob, { jobId, withTasks: true }, READ)).tasks.map(taskStatus);
  }

  async skipped(jobId: string): Promise<BadRecord[]> {
    return (await this.call(this.methods.GetJob, { jobId, withSkipped: true }, READ)).skipped.map(badRecordOf);
  }

  /** Returns a consistent snapshot of a job's progress, its skipped records and the timeline of its attempts. */
  async details(jobId: string): Promise<{ job: JobProgress; skipped: BadRecord[]; timeline: AttemptSpan[] }> {
    const request = { jobId, withSkipped: true, withTimeline: true };
    const { job, skipped, timeline } = await this.call(this.methods.GetJob, request, READ);
    return { job: progressOf(job), skipped: skipped.map(badRecordOf), timeline: timeline.map(attemptSpanOf) };
  }

  /** Returns all running jobs and the most recent finished jobs, oldest first. */
  async list(): Promise<JobProgress[]> {
    return (await this.call(this.methods.ListJobs, {}, READ)).jobs.map(progressOf);
  }

  /**
   * Yields a job's progress, at most once every 100 ms, until the job ends.
   * @param signal stops the iteration by throwing the abort reason; the job keeps running
   * @throws {SynodError} after the final update, if the job failed or was cancelled; `not-found` if no master knows the job;
   * `outcome-unknown` if the watch fails for any other reason
   */
  async *watch(jobId: string, signal?: AbortSignal): AsyncGenerator<JobProgress> {
    let failed: mapreduceV1.Job__Output | null = null;
    try {
      // A master that shuts down may end the stream before the job ends.
      while (failed === null) {
        for await (const { job } of this.stream(this.methods.WatchJob, jobId, WATCH, signal)) {
          const progress = progressOf(job);
          yield progress;
          if (progress.state === 'succeeded') return;
          if (progress.state !== 'failed' && progress.state !== 'cancelled') continue;
          failed = job;
          break;
        }
      }
    } catch (cause) {
      if (signal?.aborted === true || !(cause instanceof SynodError) || cause.kind === 'not-found') throw cause;
      // A failed job can have the same kinds of error, and the caller would then submit the job again.
      throw new SynodError('outcome-unknown', `job ${jobId} may still be running; ${cause.message}`, { cause });
    }
    throw failureOf(failed);
  }

  /** Yields the console output that a job has written so far, as one item per task attempt. */
  async *logs(jobId: string, signal?: AbortSignal): AsyncGenerator<AttemptLog> {
    const seen = new Set<string>();
    for await (const { log } of this.stream(this.methods.GetJobLogs, jobId, LOGS, signal)) {
      if (log === null || seen.has(log.attempt)) continue;
      seen.add(log.attempt);
      yield { ...log, droppedBytes: Number(log.droppedBytes) };
    }
  }

  /**
   * Calls a unary method, and retries until a master answers. An unanswered attempt may still have changed a job. If a non-idempotent call
   * fails after an unanswered attempt, the error is therefore reported as `outcome-unknown`.
   */
  private async call<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: NoInfer<Request>,
    options: typeof READ,
    signal?: AbortSignal,
  ): Promise<Response> {
    const search = new LeaderSearch(this.masters, CALL_PATIENCE_MS, signal);
    let answerLost = false;
    try {
      for (;;) {
        const target = await search.next();
        try {
          const response = await this.channels.callUnary(target.address, method, request, {
            ...options,
            metadata: target.metadata,
          });
          search.answered(target);
          return response;
        } catch (error) {
          answerLost ||= error instanceof SynodError && error.kind === 'outcome-unknown';
          await search.failed(target, error);
        }
      }
    } catch (cause) {
      if (options.idempotent || !answerLost || !(cause instanceof SynodError)) throw cause;
      throw new SynodError(
        'outcome-unknown',
        `the request may have taken effect; its repeat failed: ${cause.message}`,
        { cause },
      );
    }
  }

  /** Yields the messages of a stream. Starts the stream again at another master if the stream breaks or falls silent. */
  private async *stream<Response>(
    method: CalledMethod<{ jobId: string }, Response>,
    jobId: string,
    { patienceMs, silenceMs }: typeof WATCH,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Response> {
    const search = new LeaderSearch(this.masters, patienceMs, signal);
    for (;;) {
      const target = await search.next();
      const end = new AbortController();
      const leave = (): void => end.abort(new SynodError('unavailable', `${target.address} is silent`));
      let silence = setTimeout(leave, silenceMs);
      const stops = [signal, this.closing.signal];
      for (const stop of stops) stop?.addEventListener('abort', leave);
      try {
        for (const stop of stops) stop?.throwIfAborted();
        const options = { idempotent: true, metadata: target.metadata, signal: end.signal };
        for await (const message of this.channels.callServerStream(target.address, method, { jobId }, options)) {
          clearTimeout(silence); // A slow reader is not a silent master.
          search.answered(target);
          yield message;
          silence = setTimeout(leave, silenceMs);
        }
        return;
      } catch (error) {
        await search.failed(target, end.signal.aborted ? end.signal.reason : error);
      } finally {
        clearTimeout(silence);
        for (const stop of stops) stop?.removeEventListener('abort', leave);
      }
    }
  }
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
