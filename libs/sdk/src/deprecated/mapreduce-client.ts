import { prepareProgram } from '@synod/engine';
import { GrpcChannels } from '@synod/rpc';
import {
  type Call,
  type Channels,
  onAbort,
  systemClock,
  systemRandom,
  systemTimers,
  type TokenSource,
  UNLIMITED,
} from '@synod/runtime';
import type { JobProgress, TaskStatus } from '../jobs/job-progress';
import type { JobRequest } from '../jobs/job-request';
import { lastOf, Masters } from '../jobs/masters';

/** @deprecated Pass the name of the file to `jobs.run` of `synod`. */
export interface ProgramBundle {
  readonly name: string;
  /** CommonJS module that imports only Node's own modules. */
  readonly bundle: Uint8Array;
}

/** @deprecated Use the `Job` that `jobs.run` of `synod` returns. */
export interface RunOptions {
  readonly onProgress?: (progress: JobProgress) => void;
  /** Signal that cancels the job. */
  readonly signal?: AbortSignal;
}

/** Id of a job, as 0.2.0 returned it, with the two fields that 0.1.0 returned. */
type Submitted = string & { readonly master: string; readonly jobId: string };

/** Results of `bundleProgram`, which only a program of 0.1.0 calls. */
const firstBundles = new WeakSet<ProgramBundle>();

/** @deprecated Pass the name of the file to `jobs.run` of `synod`. */
export async function bundleProgram(file: string): Promise<ProgramBundle> {
  const program = await prepareProgram(file);
  firstBundles.add(program);
  return program;
}

/** @deprecated Use `jobs.run` of `synod`. */
export async function runJob(
  request: JobRequest & { readonly masters: readonly string[] },
  options?: RunOptions,
): Promise<JobProgress> {
  const channels = new GrpcChannels();
  const client = new MapReduceClient(channels, () => request.masters);
  try {
    return await client.run(request, options);
  } finally {
    client.close();
    channels.close();
  }
}

/**
 * Client with the calls of 0.1.0 and of 0.2.0. The calls of 0.1.0 name a master, which is ignored, because every call finds the leader.
 * @deprecated Use `jobs` of `synod`.
 */
export class MapReduceClient {
  private readonly masters: Masters;

  constructor(
    channels: Channels,
    private readonly addresses: () => readonly string[],
    private readonly tokens?: TokenSource,
  ) {
    const ports = { clock: systemClock, timers: systemTimers, random: systemRandom, channels, tokens };
    this.masters = new Masters(ports, addresses);
  }

  async run(request: JobRequest, { onProgress, signal }: RunOptions = {}): Promise<JobProgress> {
    const jobId = await this.masters.submit(request);
    // The watch reports how the job has ended, also if the cancellation fails.
    const cancel = (): void => void this.masters.cancel(jobId).catch(() => undefined);
    if (signal?.aborted === true) cancel();
    const stopListening = onAbort(signal, cancel);
    return lastOf(this.masters.watch(jobId), onProgress).finally(stopListening);
  }

  /** Returns the job's id. If the caller may have been written for 0.1.0, the id is a `String` object with `master` and `jobId`. */
  async submit(request: JobRequest, signal?: AbortSignal): Promise<Submitted> {
    const jobId = await this.masters.submit(request, callOf(signal));
    if (signal !== undefined || this.tokens !== undefined || !isOfFirstRelease(request)) return jobId as Submitted;
    return Object.assign(jobId, { jobId, master: this.masters.leader ?? this.addresses()[0] ?? '' });
  }

  job(jobId: string): Promise<JobProgress>;
  job(master: string, jobId: string): Promise<{ job: JobProgress; tasks: TaskStatus[] }>;
  async job(first: string, jobId?: string): Promise<JobProgress | { job: JobProgress; tasks: TaskStatus[] }> {
    if (jobId === undefined) return this.masters.job(String(first));
    return { job: await this.masters.job(jobId), tasks: await this.masters.tasks(jobId) };
  }

  cancel(jobId: string, signal?: AbortSignal): Promise<JobProgress>;
  cancel(master: string, jobId: string): Promise<JobProgress>;
  cancel(first: string, second?: AbortSignal | string): Promise<JobProgress> {
    return typeof second === 'string'
      ? this.masters.cancel(second)
      : this.masters.cancel(String(first), callOf(second));
  }

  retry(jobId: string, signal?: AbortSignal): ReturnType<Masters['retry']> {
    return this.masters.retry(String(jobId), callOf(signal));
  }

  watch(jobId: string, signal?: AbortSignal): ReturnType<Masters['watch']> {
    return this.masters.watch(String(jobId), callOf(signal));
  }

  logs(jobId: string, signal?: AbortSignal): ReturnType<Masters['logs']> {
    return this.masters.logs(String(jobId), callOf(signal));
  }

  tasks(jobId: string): ReturnType<Masters['tasks']> {
    return this.masters.tasks(String(jobId));
  }

  skipped(jobId: string): ReturnType<Masters['skipped']> {
    return this.masters.skipped(String(jobId));
  }

  details(jobId: string): ReturnType<Masters['details']> {
    return this.masters.details(String(jobId));
  }

  list(): ReturnType<Masters['list']> {
    return this.masters.list();
  }

  close(): void {
    this.masters.close();
  }
}

/** Reports whether 0.1.0 had everything that a request uses. */
function isOfFirstRelease({ program, output, settings }: JobRequest): boolean {
  if (settings !== undefined || typeof output !== 'string' || output.startsWith('store:')) return false;
  if (typeof program === 'string') return program === 'wordcount' || program === 'index';
  return firstBundles.has(program) || !('settings' in program);
}

function callOf(signal: AbortSignal | undefined): Call {
  return { ...UNLIMITED, signal };
}
