import {
  type Call,
  type Channels,
  systemClock,
  systemRandom,
  systemTimers,
  type TokenSource,
  UNLIMITED,
} from '@synod/runtime';
import type { AttemptLog, JobProgress } from '../jobs/job-progress';
import type { JobRequest } from '../jobs/job-request';
import { lastOf, Masters } from '../jobs/masters';

/** @deprecated Use `jobs` of `synod`. */
export interface RunOptions {
  readonly onProgress?: (progress: JobProgress) => void;
}

/** @deprecated Use `jobs` of `synod`. */
export class MapReduceClient extends Masters {
  constructor(channels: Channels, addresses: () => readonly string[], tokens?: TokenSource) {
    super({ clock: systemClock, timers: systemTimers, random: systemRandom, channels, tokens }, addresses);
  }

  async run(request: JobRequest, { onProgress }: RunOptions = {}): Promise<JobProgress> {
    return lastOf(this.watch(await this.submit(request)), onProgress);
  }

  override submit(request: JobRequest, signal?: AbortSignal | Call): Promise<string> {
    return super.submit(request, callOf(signal));
  }

  override retry(jobId: string, signal?: AbortSignal | Call): Promise<{ jobId: string; repeats: string }> {
    return super.retry(jobId, callOf(signal));
  }

  override cancel(jobId: string, signal?: AbortSignal | Call): Promise<JobProgress> {
    return super.cancel(jobId, callOf(signal));
  }

  override watch(jobId: string, signal?: AbortSignal | Call): AsyncGenerator<JobProgress> {
    return super.watch(jobId, callOf(signal));
  }

  override logs(jobId: string, signal?: AbortSignal | Call): AsyncGenerator<AttemptLog> {
    return super.logs(jobId, callOf(signal));
  }
}

function callOf(signal: AbortSignal | Call | undefined): Call {
  return signal !== undefined && 'deadlineUs' in signal ? signal : { ...UNLIMITED, signal };
}
