import { types } from 'node:util';
import { conditionOf, conditionText, naming, recordsPrefix } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type {
  CollectionInput,
  CollectionOutput,
  JobDefinition,
  JobInput,
  JobRecord,
  Merging,
  NamedInputsDefinition,
  PlainJob,
  Replacing,
} from '../api/job';
import { type Declarations, paramDeclarations } from './params';
import { storedFilter } from './folder-filter';
import { INPUT_FORMATS, READING_RULES } from './reading';
import { someColumns, TABLE_RULES, tableOf } from './table';
import { aBoolean, aFunction, anObject, aString, byName, fields, oneOf, rule, type Rule } from './rules';
import { type JobSettings, parseSettings, SETTING_RULES } from './settings';

/** Serializable parts of a job definition: settings, input and output. Paths appear exactly as the user wrote them. */
export interface JobDescription {
  readonly settings: JobSettings;
  readonly input?: { readonly files: string | readonly string[] } | { readonly store: string };
  readonly inputs?: Readonly<Record<string, NonNullable<JobDescription['input']>>>;
  readonly params?: Declarations;
  readonly sideFiles?: Readonly<Record<string, string>>;
  readonly output?: ({ readonly folder: string } | (({ readonly store: string } | CollectionOutput) & Merging)) &
    Replacing;
}

export const SKIPPED_MAX_DEFAULT = 100;
/** Default concurrency of a job with lookups. The reads of concurrent calls share their requests. */
const LOOKUP_CONCURRENCY = 256;
const REDUCERS: readonly unknown[] = ['sum', 'count', 'min', 'max', 'distinct'];
const { outputFormat, outputCollection, concurrency, rate, skippedMax, limits } = SETTING_RULES;
const aPath = rule('a path', (value) => typeof value === 'string' && value !== '');
const somePaths = rule('a path or a list of paths', (value) => {
  const paths: unknown[] = [value].flat();
  return paths.length > 0 && paths.every((it) => typeof it === 'string' && it !== '');
});

export const anInput: Rule = (input, path) => {
  if (isCollection(input)) {
    inputCondition(input, path);
    return;
  }
  fields({ files: somePaths, store: aString, ...READING_RULES, format: oneOf(...INPUT_FORMATS) })(input, path);
  if (exactlyOne(input, path, 'files', 'store') === 'store' && (input as JobInput).format === 'parquet') {
    refuse(`${path}.format 'parquet' is for files, not for the store`);
  }
  const { store, where } = input as { store?: string; where?: object };
  if (where === undefined && 'where' in (input as object))
    refuse(`${path}.where is undefined; leave it out to read everything`);
  if (store !== undefined && where !== undefined) refuse(`${path}.where is for folders, not for the store`);
};

/**
 * Checks an input from a collection, and returns its condition as JSON; undefined if it has none.
 * @throws {SynodError} `invalid-argument`, also for `where: undefined`, which must not select all records
 */
export function inputCondition(input: unknown, path: string): string | undefined {
  fields({ collection: aString, where: () => undefined, unchecked: SETTING_RULES.unchecked })(input, path);
  const given = input as CollectionInput;
  aString(given.collection, `${path}.collection`);
  return 'where' in given ? naming(given.collection, () => conditionText(conditionOf(given.where))) : undefined;
}

export const anOutput: Rule = (output, path) => {
  if (typeof output === 'string') return aPath(output, path);
  anObject(output, path);
  const { merge, replace, ...place } = output as Merging & Replacing;
  const choices = { merge: aBoolean, replace: aBoolean };
  fields(choices)({ merge, replace }, path);
  if (merge === true && replace === true) refuse(`${path} has both merge and replace; keep one`);
  if (isCollection(place)) return outputCollection(place, path);
  const table = { columns: someColumns, ...TABLE_RULES };
  fields({ folder: aPath, store: aString, ...choices, format: outputFormat, gzip: aBoolean, ...table })(output, path);
  if (exactlyOne(output, path, 'folder', 'store') === 'store') fields({ store: aString, ...choices })(output, path);
  else if (merge !== undefined)
    refuse(`${path}.merge is for a prefix or a collection; a folder must be new, or have replace: true`);
};

const aJob = fields({
  input: anInput,
  inputs: byName(anInput),
  params: paramDeclarations,
  sideFiles: byName(aPath),
  lookups: aBoolean,
  map: aFunction,
  mapBatch: aFunction,
  combine: aFunction,
  reduce: rule(
    `a function or one of ${REDUCERS.join(', ')}`,
    (it) => typeof it === 'function' || REDUCERS.includes(it),
  ),
  output: anOutput,
  concurrency,
  rate,
  onError: oneOf('fail', 'skip'),
  maxSkipped: skippedMax,
  deterministic: aBoolean,
  limits,
});

/** Returns true for a result of `defineJob`. */
export function isDefined(exported: unknown): boolean {
  return typeof exported === 'object' && exported !== null && Symbol.for('synod.job') in exported;
}

/**
 * Checks the default export of a program. Converts a program without `defineJob` into a definition.
 * @throws {SynodError} `invalid-argument`; the message names the field
 */
export function checkedDefinition(exported: unknown): JobDefinition {
  if (!isDefined(exported)) return definitionOfPlain(exported);
  aJob(exported, 'job');
  exactlyOne(exported, 'job', 'map', 'mapBatch');
  const job = exported as JobDefinition;
  for (const name of ['map', 'mapBatch', 'combine', 'reduce'] as const) {
    if (types.isGeneratorFunction(job[name])) refuse(`job.${name} must call emit, and must not be a generator`);
    if (name !== 'map' && types.isAsyncFunction(job[name])) refuse(`job.${name} must not be async; only map may be`);
  }
  const { inputs } = exported as Partial<NamedInputsDefinition>;
  if (inputs !== undefined) exactlyOne(exported, 'job', 'input', 'inputs');
  if (inputs !== undefined && Object.keys(inputs).length === 0) refuse('job.inputs is empty');
  if (job.mapBatch !== undefined && job.lookups === true) refuse('lookups are for map, not for mapBatch');
  if (job.combine !== undefined && typeof job.reduce !== 'function') refuse('job.combine needs a function as reduce');
  if (job.mapBatch !== undefined && isAsynchronous(job)) refuse('concurrency and rate apply to map, not to mapBatch');
  if (job.maxSkipped !== undefined && job.onError !== 'skip') refuse("job.maxSkipped needs onError: 'skip'");
  if (isCollection(job.output) && job.output.fields !== undefined && typeof job.reduce !== 'string')
    refuse('job.output.fields is for a named reducer; a function emits whole records');
  return job;
}

/** Validates the default export of a program, and returns the job's settings, input and output. */
export function describeJob(exported: unknown): JobDescription {
  const job = checkedDefinition(exported);
  if (!isDefined(exported)) return { settings: parseSettings('') };
  const { inputs } = exported as Partial<NamedInputsDefinition>;
  const output = typeof job.output === 'string' ? { folder: job.output } : job.output;
  const files = output !== undefined && 'folder' in output ? output : undefined;
  const outputTable = files && tableOf(files);
  if (outputTable?.columns !== undefined && typeof job.reduce === 'string' && outputTable.columns.length !== 2)
    refuse(`the reducer '${job.reduce}' needs two columns in job.output: one for the key and one for the result`);
  const settings: { [Name in keyof JobSettings]?: JobSettings[Name] | undefined } = {
    ...readingSettings(job.input),
    inputs: inputs && mapValues(inputs, readingSettings),
    lookups: job.lookups === true ? true : undefined,
    outputTable,
    outputFormat: files?.format,
    outputGzip: files && 'gzip' in files ? files.gzip : undefined,
    mapOnly: job.reduce === undefined,
    foldsColumns: foldsColumns(job) || undefined,
    asynchronous: isAsynchronous(job),
    concurrency: job.concurrency ?? (job.lookups === true ? LOOKUP_CONCURRENCY : undefined),
    rate: job.rate,
    skippedMax: job.onError === 'skip' ? (job.maxSkipped ?? SKIPPED_MAX_DEFAULT) : 0,
    deterministic: job.deterministic,
    limits: job.limits,
  };
  return {
    settings: parseSettings(JSON.stringify(settings)),
    ...(job.input && { input: placeOf(job.input) }),
    ...(inputs && { inputs: mapValues(inputs, placeOf) }),
    ...(job.params && { params: job.params }),
    ...(job.sideFiles && { sideFiles: job.sideFiles }),
    ...(output && {
      output: files === undefined ? output : { folder: files.folder, ...(files.replace === true && { replace: true }) },
    }),
  };
}

export function readingSettings(input: JobInput | undefined): Partial<JobSettings> {
  const reading = isCollection(input)
    ? { condition: inputCondition(input, 'input'), unchecked: (input as CollectionInput).unchecked }
    : input;
  const options = Object.entries(reading ?? {}).filter(
    ([name, value]) => !['files', 'store'].includes(name) && value !== undefined,
  );
  const settings: Partial<JobSettings> = { format: 'auto', invalidUtf8: 'fail', ...Object.fromEntries(options) };
  return settings.where === undefined ? settings : { ...settings, where: storedFilter(settings.where) };
}

function isCollection(place: unknown): place is { readonly collection: string } {
  return (place as { collection?: unknown } | null | undefined)?.collection !== undefined;
}

export function placeOf(input: JobInput): NonNullable<JobDescription['input']> {
  if (isCollection(input)) return { store: recordsPrefix(input.collection) };
  const { files, store } = input as Partial<Extract<JobInput, { files: unknown }> & { store: string }>;
  return files === undefined ? { store: store as string } : { files };
}

function mapValues<From, To>(object: Readonly<Record<string, From>>, map: (value: From) => To): Record<string, To> {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, map(value)]));
}

/**
 * Reports whether a job takes named columns in batches, for a reducer that folds them. Such a job gets long batches and large splits.
 * Only the job's speed depends on the answer.
 */
export function foldsColumns(job: JobDefinition): boolean {
  const { mapBatch, reduce, input } = job;
  if (mapBatch === undefined || typeof reduce !== 'string' || reduce === 'distinct') return false;
  const { inputs = { input } } = job as Partial<NamedInputsDefinition>;
  return Object.values(inputs).every((each) => each?.columns !== undefined);
}

function isAsynchronous(job: JobDefinition): boolean {
  if (job.lookups === true) return true;
  return types.isAsyncFunction(job.map) || job.concurrency !== undefined || job.rate !== undefined;
}

function definitionOfPlain(exported: unknown): JobDefinition {
  const job = (exported ?? {}) as PlainJob;
  const remedy = "write `export default defineJob({ map, … })`, with defineJob from 'synod/jobs'";
  for (const name of ['map', 'reduce', 'combine'] as const) {
    if (name === 'combine' && job.combine === undefined) continue;
    if (typeof job[name] !== 'function') refuse(`the default export has no ${name} function; ${remedy}`);
    if (types.isAsyncFunction(job[name])) refuse(`${name} must be synchronous; for an async map, ${remedy}`);
  }
  return {
    map: (record) => job.map(plainRecord(record), record.emit),
    reduce: (key, values, emit, count) => job.reduce(key, cursorOf(values), emit, count),
    ...(job.combine && { combine: (key, values, emit) => job.combine?.(key, cursorOf(values), emit) }),
  };
}

/** Returns the values as an iterator, which is their form in a program without `defineJob`. */
function cursorOf(values: Iterable<string>): Iterable<string> {
  return values[Symbol.iterator]() as IterableIterator<string>;
}

function plainRecord(record: JobRecord): Parameters<PlainJob['map']>[0] {
  const { document, offset, bytes } = record;
  try {
    return { document, offset, line: record.value, bytes };
  } catch {
    // Invalid UTF-8 fails only a program that reads the line.
    return {
      document,
      offset,
      bytes,
      get line() {
        return record.value;
      },
    };
  }
}

/** Checks that an object has exactly one of two fields, and returns the name of that field. */
function exactlyOne(object: unknown, path: string, first: string, second: string): string {
  const present = [first, second].filter((name) => (object as Record<string, unknown>)[name] !== undefined);
  if (present.length === 2) refuse(`${path} has both ${first} and ${second}; keep one`);
  return present[0] ?? refuse(`${path} has no ${first} and no ${second}; add one`);
}

function refuse(message: string): never {
  throw new SynodError('invalid-argument', message);
}
