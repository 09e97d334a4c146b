import { resultFiles } from '@synod/engine';
import { filesOf } from '@synod/files';
import { SynodError } from '@synod/runtime';
import type { ResultFile } from '../api/jobs';
import type { JobProgress } from './job-progress';

/** Returns the files of a job's output. @throws {SynodError} `failed-precondition` if the job has written none */
export async function resultsOf({ jobId, state, output }: JobProgress, signal?: AbortSignal): Promise<ResultFile[]> {
  if (output.startsWith('store:'))
    throw new SynodError('failed-precondition', `job ${jobId} writes to ${output}; list these keys instead`);
  if (state !== 'succeeded')
    throw new SynodError('failed-precondition', `job ${jobId} has no results; its state is ${state}`);
  return resultFiles(filesOf(process.env), output, signal);
}
