// Calls for jobs of release 0.1.0, on top of those of release 0.2.0.
import { DEFAULT_SETTINGS, prepareProgram } from '@synod/engine';
import { GrpcChannels } from '@synod/rpc';
import type { JobProgress } from '../jobs/job-progress';
import type { JobRequest as LaterRequest } from '../jobs/job-request';
import { lastOf } from '../jobs/masters';
import { MapReduceClient } from './mapreduce-client';

/** @deprecated Pass the name of the file to `synod.jobs.run`. */
export interface ProgramBundle {
  readonly name: string;
  /** CommonJS module that imports only Node's own modules. */
  readonly bundle: Uint8Array;
}

/** @deprecated Use the arguments of `synod.jobs.run`. */
export interface JobRequest extends Omit<LaterRequest, 'program'> {
  readonly program: LaterRequest['program'] | ProgramBundle;
}

/** @deprecated Use the `Job` that `synod.jobs.run` returns. */
export interface RunOptions {
  readonly onProgress?: (progress: JobProgress) => void;
  /** Signal that cancels the job. */
  readonly signal?: AbortSignal;
}

/** @deprecated Pass the name of the file to `synod.jobs.run`. */
export function bundleProgram(file: string): Promise<ProgramBundle> {
  return prepareProgram(file);
}

/** @deprecated Use `synod.jobs.run`, and `done` of its result. */
export async function runJob(
  request: JobRequest & { readonly masters: readonly string[] },
  { onProgress, signal }: RunOptions = {},
): Promise<JobProgress> {
  const channels = new GrpcChannels();
  const client = new MapReduceClient(channels, () => request.masters);
  try {
    const jobId = await client.submit(withSettings(request));
    // The watch reports the end of the job, also if the cancellation fails.
    const cancel = (): void => void client.cancel(jobId).catch(() => undefined);
    signal?.addEventListener('abort', cancel);
    if (signal?.aborted === true) cancel();
    return await lastOf(client.watch(jobId), onProgress).finally(() => signal?.removeEventListener('abort', cancel));
  } finally {
    client.close();
    channels.close();
  }
}

function withSettings({ program, ...request }: JobRequest): LaterRequest {
  return { ...request, program: typeof program === 'string' ? program : { settings: DEFAULT_SETTINGS, ...program } };
}
