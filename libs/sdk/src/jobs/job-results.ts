import { resultFiles } from '@synod/engine';
import { filesOf } from '@synod/files';
import { SynodError } from '@synod/runtime';
import type { ResultFile } from '../api/jobs';
import { endable, type Ending } from '../iteration';
import type { JobProgress } from './job-progress';

/** Returns the files of a job's output. @throws {SynodError} `failed-precondition` if the job has written none */
export async function resultsOf({ jobId, state, output }: JobProgress, signal?: AbortSignal): Promise<ResultFile[]> {
  if (output.startsWith('store:'))
    throw new SynodError('failed-precondition', `job ${jobId} writes to ${output}; list these keys instead`);
  if (output.startsWith('collection:'))
    throw new SynodError('failed-precondition', `job ${jobId} writes to ${output}; query the collection instead`);
  if (state !== 'succeeded')
    throw new SynodError('failed-precondition', `job ${jobId} has no results; its state is ${state}`);
  const files = await resultFiles(filesOf(process.env), output, signal);
  return files.map((file) => ({ ...file, stream: () => endable((ending) => piecesOf(file, ending)) }));
}

async function* piecesOf(file: ResultFile, ending: Ending): AsyncGenerator<Uint8Array, void> {
  const pieces = file.stream()[Symbol.asyncIterator]();
  try {
    for (;;) {
      const piece = await ending.race(pieces.next());
      if (piece.done === true) return;
      yield piece.value;
    }
  } finally {
    // A read cannot be interrupted. The file closes after it, and the consumer does not wait for that.
    const closing = pieces.return?.().catch(() => undefined);
    if (!ending.isLeft) await closing;
  }
}
