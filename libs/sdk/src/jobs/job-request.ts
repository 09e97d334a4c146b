import { isDeepStrictEqual } from 'node:util';
import type { CollectionOutput, JobSettings, PipelineArguments, PreparedProgram } from '@synod/engine';
import { SynodError } from '@synod/runtime';
import { invalid, wrong } from '../arguments';
import { conditionAt, placesAt, valuesAt } from './job-time';

export const BUILT_INS = {
  wordcount: 'BUILT_IN_PROGRAM_WORDCOUNT',
  index: 'BUILT_IN_PROGRAM_INDEX',
  grep: 'BUILT_IN_PROGRAM_GREP',
  sort: 'BUILT_IN_PROGRAM_SORT',
} as const;

type BuiltInProgram = keyof typeof BUILT_INS;

/**
 * Program, input and output of a job. A field that is set overrides the program's default. Relative paths are resolved against the current
 * working directory.
 */
export interface JobRequest {
  readonly program: BuiltInProgram | (Partial<PreparedProgram> & Pick<PreparedProgram, 'name' | 'bundle'>);
  /** Glob pattern for files, a folder, a list of those, `store:PREFIX` or `collection:NAME`. */
  readonly input?: string | readonly string[] | undefined;
  /** Places of the program's named inputs, in the form of `input`. */
  readonly inputs?: Readonly<Record<string, NonNullable<JobRequest['input']>>> | undefined;
  /** Conditions as JSON, by the name of the input; the only input has the empty name. Each narrows the program's own condition. */
  readonly conditions?: Readonly<Record<string, string>> | undefined;
  /** Fields of each condition that the collection's shape does not check. */
  readonly unchecked?: Readonly<Record<string, readonly string[]>> | undefined;
  /** Values of the program's parameters. A string is read as the parameter's type. */
  readonly params?: Readonly<Record<string, unknown>> | undefined;
  /** Paths of the program's side files. */
  readonly sideFiles?: Readonly<Record<string, string>> | undefined;
  /** Output location: a folder that does not exist yet, `store:PREFIX` or `collection:NAME`. */
  readonly output?: string | CollectionOutput | undefined;
  /** Whether results may go into a prefix or a collection that holds data. */
  readonly merge?: boolean | undefined;
  /** Whether the results take the place of an earlier output. */
  readonly replace?: boolean | undefined;
  /** Number of output partitions. By default, the number depends on the size of the map outputs. */
  readonly reducers?: number | undefined;
  /** Size of the input of one map task. By default, the size depends on the input and on the workers' number of task slots. */
  readonly splitBytes?: number | undefined;
  /** Time that the submitter has chosen, for which `{time}` stands. A pipeline must have been loaded with the same time and parameters. */
  readonly time?: Date | undefined;
  readonly settings?: Partial<JobSettings>;
}

/**
 * Returns the built-in program with the given name, or bundles the file with that name.
 * @throws {SynodError} `invalid-argument` if there is no such program, or if the file is not a valid job or pipeline
 */
export async function loadProgram(
  name: string,
  { params, time }: PipelineArguments = {},
): Promise<JobRequest['program']> {
  if (Object.hasOwn(BUILT_INS, name)) return name as BuiltInProgram;
  if (/\.[cm]?[jt]sx?$/.test(name)) {
    const { prepareProgram } = await import('./file-work.js');
    return prepareProgram(name, { params: time ? valuesAt(time, params) : params, time });
  }
  const builtIns = Object.keys(BUILT_INS).join(', ');
  throw new SynodError('invalid-argument', `unknown program ${name}; one of ${builtIns}, or a TypeScript file`);
}

export function isPipeline(program: JobRequest['program']): boolean {
  return typeof program !== 'string' && program.stages !== undefined;
}

/** Fills the submitter's options and the program's own places. Without a time, `{time}` is ordinary text. */
export function withTime(request: JobRequest): JobRequest {
  const { time, program, params, conditions } = request;
  if (time === undefined) return request;
  return {
    ...request,
    program: typeof program === 'string' ? program : { ...program, ...placesAt(time, placesIn(program)) },
    ...placesAt(time, placesIn(request)),
    ...(params && { params: valuesAt(time, params) }),
    ...(conditions && {
      conditions: Object.fromEntries(Object.entries(conditions).map(([name, json]) => [name, conditionAt(time, json)])),
    }),
  };
}

/** Submitter's choice for outputs that hold data. It wins over the choice in the program. */
export type OutputChoice = Pick<JobRequest, 'merge' | 'replace'>;

export function checkChoice({ merge, replace }: OutputChoice): void {
  for (const [name, value] of Object.entries({ merge, replace }))
    if (value !== undefined && typeof value !== 'boolean') throw wrong(value, name, 'true or false');
  if (merge === true && replace === true) throw invalid('merge and replace are both set; choose one');
}

/** Refuses a time that would have no effect, so that nobody takes today's results for those of a backfill. */
export function checkTimeIsUsed(request: JobRequest): void {
  const { time, program } = request;
  if (time === undefined || (typeof program !== 'string' && program.stages !== undefined)) return;
  if (isDeepStrictEqual(withTime(request), request))
    throw invalid(`the job does not use its time; write {time} in a parameter, an input or the output`);
}

function placesIn(options: object): object {
  const names = ['input', 'inputs', 'output', 'sideFiles'];
  return Object.fromEntries(Object.entries(options).filter(([name]) => names.includes(name)));
}
