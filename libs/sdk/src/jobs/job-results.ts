import { SynodError } from '@synod/runtime';
import type { ResultFile } from '../api/jobs';
import { invalid } from '../arguments';
import { endable, type Ending } from '../iteration';
import type { JobStatus, StageStatus } from './job-progress';

/** One output of a job, with the state of the job or stage that writes it. */
export type JobOutput = Pick<StageStatus, 'jobId' | 'state' | 'output'>;

/**
 * Returns a job's only output, or that of the named stage.
 * @throws {SynodError} `invalid-argument` unless this leaves exactly one output
 */
export function outputOf(job: JobStatus, stage?: string): JobOutput {
  const { jobId, state, stages, parent } = job;
  // The output of a stage's job may be scratch data, and only its pipeline knows.
  if (parent !== '') throw invalid(`job ${jobId} is a stage; ask for the results of its pipeline ${parent}`);
  if (stages.length === 0) {
    if (stage !== undefined) throw invalid(`job ${jobId} is no pipeline, and has no stages`);
    return job;
  }
  const writers = stages.filter(({ output }) => output !== '');
  const [chosen, ...others] = writers.filter(({ name }) => stage === undefined || name === stage);
  // A stage may have written its output although another has failed.
  if (chosen !== undefined && others.every(({ output }) => output === chosen.output))
    return { jobId, state: stage === undefined ? state : chosen.state, output: chosen.output };
  const problem = stage === undefined ? 'has several outputs' : `has no output in a stage ${stage}`;
  const choices = writers.map(({ name, output }) => `${name} for ${output}`).join(', ');
  throw invalid(`pipeline ${jobId} ${problem}; choose with --stage, or the option stage: ${choices}`);
}

/** Returns the files of a job's output. @throws {SynodError} `failed-precondition` if the job has written none */
export async function resultsOf({ jobId, state, output }: JobOutput, signal?: AbortSignal): Promise<ResultFile[]> {
  if (output.startsWith('store:'))
    throw new SynodError('failed-precondition', `job ${jobId} writes to ${output}; list these keys instead`);
  if (output.startsWith('collection:'))
    throw new SynodError('failed-precondition', `job ${jobId} writes to ${output}; query the collection instead`);
  if (state !== 'succeeded')
    throw new SynodError('failed-precondition', `job ${jobId} has no results; its state is ${state}`);
  const { filesOf, resultFiles } = await import('./file-work.js');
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
