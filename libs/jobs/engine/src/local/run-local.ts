import path from 'node:path';
import { filesOf, LASTING } from '@synod/files';
import { addCounters } from '@synod/mapreduce';
import { parseStored } from '@synod/records';
import { FORMATS } from '@synod/runtime';
import type { Params, ParamValues } from '../api/context';
import type { JobDefinition, NamedInputsDefinition, PlainJob, Value } from '../api/job';
import type { Pipeline } from '../api/pipeline';
import { isPipeline } from '../pipeline/plan/definition';
import { readSideFiles } from '../user/packed-files';
import { pairRefusal } from '../output/line-formats';
import type { ResultSink } from '../attempt/result-sink';
import { describeJob, type JobDescription } from '../settings/definition';
import { paramTexts } from '../settings/params';
import { anObject, aString, byName, fields } from '../settings/rules';
import type { JobSettings } from '../settings/settings';
import { settingsFor } from '../settings/sources';
import type { SplitOrder } from '../attempt/orders';
import type { StorePort } from '../attempt/store-port';
import { userProgram } from '../user/user-program';
import { ALL_ROWS, INTO_STORE, lookupsIn, pagesOf, writeFiles } from '../input/local-input';
import { LocalKeys, someKeys } from './local-keys';
import { asDocuments, documentsOf, type LocalInput, someRecords } from './local-records';
import { inTemporaryFolder, type LocalPlan, runTasks } from './local-tasks';
import { intoNamedFolder, namedSplits } from './named-files';
import { type LocalPipelineOptions, type LocalPipelineResult, runPipeline } from './run-pipeline';

/** Outcome of `runLocal`. */
export interface LocalResult {
  /**
   * Result pairs as text; with `jsonl` output, each value is JSON. The value of a table's pair is the row: a line of CSV, or a JSON
   * object for JSON lines and Parquet. The pairs are sorted by key if the job has a reducer, and otherwise in input order.
   */
  readonly pairs: [key: string, value: string][];
  /** Records of a job that writes a collection, in the order of `pairs`. A local run knows no indexes. */
  readonly records?: Record<string, unknown>[];
  /** Counters of the job, by name. */
  readonly counters: Record<string, number>;
  /** Error message of each skipped record or key. */
  readonly skipped: string[];
}

/** Choices of the submitter, and the surroundings of a job, for `runLocal`. */
export interface LocalOptions<P = Params> {
  /** Values of parameters. A string is read as the parameter's type. */
  readonly params?: { readonly [Name in keyof P]?: ParamValues<P>[Name] | string };
  /** Paths of side files, instead of those that the job names. */
  readonly sideFiles?: Readonly<Record<string, string>>;
  /** Key fields of the collections that are written, as in `{ totals: ['customer'] }`. With them, two records with one key fail the run. */
  readonly keys?: Readonly<Record<string, readonly string[]>>;
  /** Keys and values that lookups find. */
  readonly store?: Readonly<Record<string, Value>>;
}

/**
 * Runs a pipeline in this process. With `records`, touches none of its inputs and outputs. Without, reads its own files and writes its own folders.
 * @param records records of each input, by its collection, prefix or `files` as the pipeline writes it
 * @throws {Error} if the pipeline is invalid or fails; the message names the record
 * @example
 * ```ts
 * const pipeline = definePipeline(({ read }) => {
 *   read({ files: 'sales.csv', columns: { cents: 'integer' } }).write({ folder: 'out' });
 * });
 * const { outputs } = await runLocal(pipeline, { 'sales.csv': ['city,cents', 'Oslo,250'] });
 * console.log(outputs); // { out: [ { cents: 250 } ] }
 * ```
 */
export function runLocal<P>(
  pipeline: Pipeline<P>,
  records?: Readonly<Record<string, LocalInput>>,
  options?: LocalPipelineOptions<NoInference<P>>,
): Promise<LocalPipelineResult>;
/**
 * Runs a job with named inputs in this process.
 * @param records records of each input, by its name
 */
export function runLocal<Sources, P>(
  job: NamedInputsDefinition<Sources, P>,
  records?: { readonly [Name in keyof Sources]: LocalInput },
  options?: LocalOptions<NoInference<P>>,
): Promise<LocalResult>;
/**
 * Runs a job in this process, with the same engine that the workers use. With `records`, does not access the input and output that the
 * job's definition names. Without, reads the job's own files, local or in S3, and writes its own output folder; `pairs` is then empty.
 *
 * It applies a collection's condition to the given records. It enforces no limits, and knows no indexes, shape or rules.
 * @throws {Error} if the job is invalid or fails; the message names the record
 */
export function runLocal<Data, P = Params>(
  job: JobDefinition<Data, P> | PlainJob,
  records?: LocalInput,
  options?: LocalOptions<NoInference<P>>,
): Promise<LocalResult>;
export function runLocal(
  program: object,
  records?: LocalInput,
  options: object = {},
): Promise<LocalResult | LocalPipelineResult> {
  if (!isPipeline(program)) return runJob(program, records, options);
  return runPipeline(program, records as Record<string, LocalInput> | undefined, options);
}

async function runJob(job: object, records: LocalInput | undefined, options: LocalOptions): Promise<LocalResult> {
  fields({ params: byName(() => undefined), sideFiles: byName(aString), keys: someKeys, store: anObject })(
    options,
    'options',
  );
  const description = describeJob(job);
  const { output } = description;
  const outputCollection = output && 'collection' in output ? output : undefined;
  const params = paramTexts(description.params ?? {}, options.params ?? {});
  const program = userProgram(job, readSideFiles(description.sideFiles ?? {}, options.sideFiles ?? {}));
  const inputs = records === undefined ? [] : localInputs(records, description);
  const readings = Object.fromEntries(inputs.map(({ source, reading }) => [source, reading]));
  const settings = {
    ...description.settings,
    ...(description.inputs ? { inputs: { ...description.settings.inputs, ...readings } } : readings['']),
    ...(outputCollection && { outputCollection }),
    params,
    valueFormat: FORMATS.shuffledValues,
  };
  const pairs: [Buffer, Buffer][] = [];
  const sink = listSink(pairs, output === undefined || 'folder' in output ? settings : undefined);
  const store: StorePort = {
    ...lookupsIn(asDocuments(options.store ?? {})),
    pages: ({ source }: SplitOrder & { source?: string }) =>
      pagesOf(inputs.find((input) => input.source === source)?.documents ?? []),
    openSink: async () => sink,
  };
  const fileSystem = filesOf(process.env, LASTING);
  const named = records === undefined ? await namedSplits(fileSystem, description) : undefined;
  const run = (outputOf: LocalPlan['outputOf']) =>
    inTemporaryFolder((folder) => {
      const splits =
        named ??
        inputs.map(({ source, place, documents }) => ({
          ...('store' in place ? ALL_ROWS : writeFiles(path.join(folder, 'input', source), documents)),
          source,
        }));
      const plan = { program, settings, splits, partitions: 1, folder, outputOf };
      return runTasks(plan, { store, fileSystem, report: () => undefined });
    });
  const ownFolder = records === undefined && output && 'folder' in output ? output : undefined;
  const reports = await (ownFolder === undefined
    ? run(() => INTO_STORE)
    : intoNamedFolder(fileSystem, ownFolder, settings, run));
  if (!settings.mapOnly) pairs.sort((a, b) => a[0].compare(b[0]));
  const written = outputCollection && pairs.map(([, json]) => parseStored(json.toString()));
  const keys = new LocalKeys(options.keys);
  if (output && 'store' in output) for (const [key] of pairs) keys.addKey(key);
  if (outputCollection) for (const record of written ?? []) keys.addRecord(outputCollection.collection, record);
  const counters = {};
  for (const report of reports) addCounters(counters, report.counters);
  return {
    pairs: pairs.map(([key, value]) => [key.toString(), value.toString()]),
    ...(written && { records: written }),
    counters,
    skipped: reports.flatMap(({ skipped }) => skipped.map(({ message }) => message)),
  };
}

/** Makes the compiler infer a type from the other arguments. */
type NoInference<T> = [T][T extends unknown ? 0 : never];

/** Returns the documents of each input of a job. */
function localInputs(records: LocalInput, { input = { files: '' }, inputs, settings }: JobDescription) {
  if (inputs === undefined) return [{ source: '', place: input, ...documentsOf(records, input, settings) }];
  const given = records as Readonly<Record<string, unknown>>;
  fields(Object.fromEntries(Object.keys(inputs).map((name) => [name, () => undefined])))(given, 'records');
  return Object.entries(inputs).map(([source, place]) => {
    someRecords(given[source], `records.${source}`);
    return { source, place, ...documentsOf(given[source] as LocalInput, place, settingsFor(settings, source)) };
  });
}

/**
 * Returns a sink that appends pairs to a list. The sink rejects any pair that the job's output would reject.
 * @param settings undefined for output into the store
 */
function listSink(pairs: [Buffer, Buffer][], settings: JobSettings | undefined): ResultSink {
  const done = (): Promise<void> => Promise.resolve();
  const refusal = settings && pairRefusal(settings);
  // The folders of a partition come before the row.
  const rowAt = (value: Buffer): number => (settings?.outputTable?.partitionBy ? value.indexOf('\n') + 1 : 0);
  // JSON lines check a row as Parquet does, and a test can read them.
  const format = settings?.outputFormat === 'parquet' ? 'jsonl' : (settings?.outputFormat ?? 'store');
  return {
    resumed: undefined,
    due: false,
    format,
    refusal: (key, value) => refusal?.(key, value),
    add: (key, value) => void pairs.push([Buffer.from(key), Buffer.from(value.subarray(rowAt(value)))]),
    save: done,
    finish: done,
    close: done,
  };
}
