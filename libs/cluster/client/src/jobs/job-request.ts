import path from 'node:path';
import { type JobSettings, type PreparedProgram, prepareProgram } from '@synod/engine';
import { escapeGlob } from '@synod/mapreduce';
import type { mapreduceV1 } from '@synod/messages';
import { SynodError } from '@synod/runtime';

const BUILT_INS = {
  wordcount: 'BUILT_IN_PROGRAM_WORDCOUNT',
  index: 'BUILT_IN_PROGRAM_INDEX',
  grep: 'BUILT_IN_PROGRAM_GREP',
  sort: 'BUILT_IN_PROGRAM_SORT',
} as const;
const STORE = 'store:';

type BuiltInProgram = keyof typeof BUILT_INS;

/**
 * Program, input and output of a job. A field that is set overrides the program's default. Relative paths are resolved against the current
 * working directory.
 */
export interface JobRequest {
  readonly program: BuiltInProgram | (Partial<PreparedProgram> & Pick<PreparedProgram, 'name' | 'bundle'>);
  /** Glob pattern for files, a folder, or `store:PREFIX`. */
  readonly input?: string | undefined;
  /** Output location: a folder that does not exist yet, or `store:PREFIX`. */
  readonly output?: string | undefined;
  /** Number of output partitions. By default, the number depends on the size of the map outputs. */
  readonly reducers?: number | undefined;
  /** Size of the input of one map task. By default, the size depends on the input and on the workers' number of task slots. */
  readonly splitBytes?: number | undefined;
  readonly settings?: Partial<JobSettings>;
}

/**
 * Returns the built-in program with the given name, or bundles the file with that name.
 * @throws {SynodError} `invalid-argument` if there is no such program, or if the file is not a valid job
 */
export async function loadProgram(name: string): Promise<JobRequest['program']> {
  if (Object.hasOwn(BUILT_INS, name)) return name as BuiltInProgram;
  if (/\.[cm]?[jt]sx?$/.test(name)) return prepareProgram(name);
  const builtIns = Object.keys(BUILT_INS).join(', ');
  throw new SynodError('invalid-argument', `unknown program ${name}; one of ${builtIns}, or a TypeScript file`);
}

/**
 * Converts a request into the message for the master. Makes paths absolute, because workers run in another folder.
 * @throws {SynodError} `invalid-argument` if the job has no input or no output
 */
export function jobSpec(request: JobRequest): mapreduceV1.JobSpec {
  const { program, reducers = 0, splitBytes = 0 } = request;
  const own = typeof program === 'string' ? undefined : program;
  const input = request.input ? (storeIn(request.input) ?? { files: request.input }) : own?.input;
  const output = request.output ? (storeIn(request.output) ?? { folder: request.output }) : own?.output;
  // An empty text is usually an unset variable, and must not select the program's own choice.
  if (input === undefined || request.input === '')
    throw new SynodError('invalid-argument', 'the job has no input; name files, a folder or store:PREFIX');
  if (output === undefined || request.output === '')
    throw new SynodError('invalid-argument', 'the job has no output; name a new folder or store:PREFIX');
  if (request.output === STORE)
    throw new SynodError(
      'invalid-argument',
      "the output store: has no prefix and could overwrite any key; name a prefix, or set output: { store: '' } in the job",
    );
  if (reducers >>> 0 !== reducers)
    throw new SynodError('invalid-argument', `${reducers} is not a valid number of reducers`);
  if (!Number.isSafeInteger(splitBytes) || splitBytes < 0)
    throw new SynodError('invalid-argument', `${splitBytes} is not a valid size of a split`);
  return {
    ...(typeof program === 'string'
      ? { builtIn: BUILT_INS[program] }
      : { user: { name: program.name, bundle: program.bundle } }),
    ...('store' in input
      ? { store: { prefix: Buffer.from(input.store) } }
      : { files: { glob: path.resolve(escapeGlob(process.cwd()), input.files) } }),
    ...('store' in output
      ? { storeOutput: { prefix: Buffer.from(output.store) } }
      : { output: path.resolve(output.folder) }),
    reducers,
    splitBytes,
    settings: JSON.stringify({ ...own?.settings, ...request.settings }),
  };
}

function storeIn(place: string): { store: string } | undefined {
  return place.startsWith(STORE) ? { store: place.slice(STORE.length) } : undefined;
}
