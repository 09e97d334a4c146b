import { Namespace } from '@synod/messages';
import { checkName, parseCondition } from '@synod/records';
import { FORMATS, SynodError } from '@synod/runtime';
import type { CollectionOutput, Format, JobLimits } from '../api/job';
import type { ParamTexts } from './params';
import { type Reading, READING_RULES } from './reading';
import { aStage, aStageFormat, type StageSettings } from './stages';
import { aTable, checkTable, type TableSettings } from './table';
import { aBoolean, aPattern, aString, byName, fields, oneOf, positive, rule, type Rule, wholeNumber } from './rules';

export type OutputFormat = Format | 'parquet';

/** Plain data that describes a job. The client reads the settings from the program, and sends them to masters and workers as JSON. */
export interface JobSettings extends Reading {
  /** Settings that differ for each named input. Absent if the job has one input without a name. */
  readonly inputs?: Readonly<Record<string, Partial<JobSettings>>>;
  /** Condition on the records of a collection, as JSON. */
  readonly condition?: string;
  /** Fields of the condition that the collection's shape does not check. */
  readonly unchecked?: readonly string[];
  /** Names that stand for `columns` in the files of CSV and Parquet. Unlike `columns`, they do not forbid files of other formats. */
  readonly tableColumns?: readonly string[];
  /** True if a map task only passes the paths of local Parquet files on to a query. One task is then enough. */
  readonly passesParquet?: true;
  /** Parameters that the submitter has set. */
  readonly params?: ParamTexts;
  /** True if the job's bundle ends with side files. */
  readonly sideFiles?: boolean;
  /** True if `map` reads the store. */
  readonly lookups?: boolean;
  readonly outputFormat: OutputFormat;
  /** Layout of the output files. Absent if the files hold pairs. */
  readonly outputTable?: TableSettings;
  readonly outputGzip: boolean;
  /** Mark of a job that writes to S3. Nothing reads it, but journals and the digests of requests include it. */
  readonly outputInS3?: true;
  /** True if the output takes the place of an earlier one. It is a setting, so that masters and workers of 0.5.0 refuse the job. */
  readonly replace?: boolean | undefined;
  /** Namespace of the keys that the program sees. */
  readonly namespace?: string;
  /** Collection that takes the results, by its qualified name. */
  readonly outputCollection?: CollectionOutput;
  /** Snapshot and input prefixes (in base64) of a job whose output in the store overlaps its input. The master adds them to each task. */
  readonly rewrite?: { readonly snapshotTs: string; readonly prefixes: readonly string[] };
  /** Format of a pipeline's stages; present only in the settings of a pipeline itself. */
  readonly pipeline?: number;
  /**
   * Format of the values between `map` and `reduce`. A master sets it when it accepts the job, if the upgrade is finalized.
   * Absent for format 1, which lets workers of the previous release share the job.
   */
  readonly valueFormat?: number | undefined;
  /** Time zone in which a stage's code runs: that of the submitter, who has computed the pipeline's conditions in it. */
  readonly timeZone?: string;
  /** Work of the job, if the job is a stage of a pipeline. */
  readonly stage?: StageSettings;
  /** Format of the job's bundle, if that is not code but the query of the built-in pipeline in `single-query.ts`. */
  readonly singleQuery?: number;
  /** True if the job has no reducer, so that map tasks write the results. */
  readonly mapOnly: boolean;
  /** True if `mapBatch` emits whole columns for a built-in reducer. Such a job gets larger batches and tasks of Parquet. */
  readonly foldsColumns?: true;
  /** True if `map` may return a promise. Such a map usually has side effects, and therefore gets no backup attempts. */
  readonly asynchronous: boolean;
  /** Maximum number of unfinished calls of `map` in one task. */
  readonly concurrency: number;
  /**
   * Maximum calls of `map` per second. Each attempt may use this full rate. To keep the job within the limit, the scheduler runs only one
   * map attempt at a time.
   */
  readonly rate?: number;
  /** Number of failing records and keys that the whole job may skip. */
  readonly skippedMax: number;
  /** True if two attempts of one map task must produce the same output. */
  readonly deterministic: boolean;
  readonly limits: JobLimits;
  /** Rule for splitting text into words in the built-in programs `wordcount` and `index`. */
  readonly words: 'unicode' | 'whitespace';
  /** Regular expression for the built-in program `grep`. */
  readonly pattern?: string;
}

/** Settings of built-in programs, and of programs without `defineJob`. */
export const DEFAULT_SETTINGS: JobSettings = {
  format: 'text',
  invalidUtf8: 'fail',
  outputFormat: 'text',
  outputGzip: false,
  mapOnly: false,
  asynchronous: false,
  concurrency: 1,
  skippedMax: 0,
  deterministic: true,
  limits: {},
  words: 'unicode',
};

const aCondition: Rule = (text, path) => {
  aString(text, path);
  parseCondition(text as string);
};

const someFields = rule(
  'a list of field names',
  (it) => Array.isArray(it) && it.every((name) => typeof name === 'string'),
);

const twoNames = rule(
  'two different names, for the key and the result',
  (it) => Array.isArray(it) && it.length === 2 && it[0] !== it[1] && it.every((name) => typeof name === 'string'),
);

/** Largest `maxSkipped`. The journal holds every skipped record. */
export const SKIPPED_MAX = 1_000;

export const SETTING_RULES: Readonly<Record<keyof JobSettings, Rule>> = {
  ...READING_RULES,
  inputs: byName(
    fields({
      ...READING_RULES,
      condition: aCondition,
      unchecked: someFields,
      tableColumns: READING_RULES.columns,
      passesParquet: aBoolean,
    }),
  ),
  passesParquet: aBoolean,
  tableColumns: READING_RULES.columns,
  condition: aCondition,
  unchecked: someFields,
  params: byName(aString),
  sideFiles: aBoolean,
  lookups: aBoolean,
  outputFormat: oneOf('text', 'jsonl', 'csv', 'parquet'),
  outputTable: aTable,
  outputGzip: aBoolean,
  outputInS3: aBoolean,
  replace: aBoolean,
  namespace: (name, path) => void Namespace.of(name, path),
  outputCollection(output, path) {
    fields({ collection: aString, fields: twoNames, dropFields: aBoolean, raw: aBoolean })(output, path);
    checkName(Namespace.split((output as CollectionOutput).collection).name, 'a collection');
  },
  rewrite: fields({ snapshotTs: aString, prefixes: rule('a list', Array.isArray) }),
  pipeline: aStageFormat,
  valueFormat: rule(`the format ${FORMATS.shuffledValues}`, (it) => it === FORMATS.shuffledValues),
  timeZone: aString,
  stage: aStage,
  singleQuery: rule(`the format ${FORMATS.singleQuery}`, (it) => it === FORMATS.singleQuery),
  mapOnly: aBoolean,
  foldsColumns: aBoolean,
  asynchronous: aBoolean,
  concurrency: wholeNumber(1, 10_000),
  rate: positive,
  skippedMax: wholeNumber(0, SKIPPED_MAX),
  deterministic: aBoolean,
  limits: fields({
    recordSeconds: positive,
    taskSeconds: positive,
    heapMb: wholeNumber(32, 2 ** 20),
    memoryMb: positive,
    diskMb: positive,
    outputMb: positive,
  }),
  words: oneOf('unicode', 'whitespace'),
  pattern: aPattern,
};

/**
 * Checks settings in JSON form, and adds the defaults. An empty text means all defaults.
 * @throws {SynodError} `invalid-argument`; the message names the field
 */
export function parseSettings(json: string): JobSettings {
  let settings: unknown;
  try {
    settings = json === '' ? {} : JSON.parse(json);
  } catch (error) {
    throw new SynodError('invalid-argument', 'the settings of the job are not JSON', { cause: error });
  }
  fields(SETTING_RULES)(settings, 'settings');
  const whole = { ...DEFAULT_SETTINGS, ...(settings as Partial<JobSettings>) };
  checkTable(whole.outputTable, whole.outputFormat, whole.outputGzip ? 'gzip' : 'none');
  return whole;
}
