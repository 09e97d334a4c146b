import path from 'node:path';
import { types } from 'node:util';
import { localFiles } from '@synod/files';
import { addCounters } from '@synod/mapreduce';
import type { JobDefinition, PlainJob, Value } from '../api/job';
import { LINE_FORMATS } from '../output/line-formats';
import type { ResultSink } from '../output/result-sink';
import { describeJob, type JobDescription } from '../settings/definition';
import { fileFormat } from '../settings/file-formats';
import { asTextOrBytes, toBuffer } from '../user/encoding';
import { userProgram } from '../user/user-program';
import { ALL_ROWS, type Documents, INTO_STORE, pagesOf, writeFiles } from './local-input';
import { inTemporaryFolder, runTasks } from './local-tasks';

/**
 * Input of `runLocal`. An array lists the lines of one file, or values of the store. An object maps file names or keys to their contents.
 * Anything other than a string or bytes becomes JSON text.
 */
export type LocalInput = readonly Value[] | Readonly<Record<string, Value>>;

/** Outcome of `runLocal`. */
export interface LocalResult {
  /**
   * Result pairs as text; with `jsonl` output, each value is JSON. The pairs are sorted if the job has a reducer, and otherwise in input
   * order.
   */
  readonly pairs: [key: string, value: string][];
  readonly counters: Record<string, number>;
  /** Error message of each skipped record or key. */
  readonly skipped: string[];
}

/**
 * Runs a job in this process, with the same engine that the workers use. Does not access the input and output that the job's definition
 * names.
 * @throws {Error} if the job is invalid or fails; the message names the record
 */
export async function runLocal<Data>(job: JobDefinition<Data> | PlainJob, records: LocalInput): Promise<LocalResult> {
  const description = describeJob(job);
  const { settings, input = {}, output = {} } = description;
  const documents = documentsOf(records, description);
  const pairs: [Buffer, Buffer][] = [];
  const sink = listSink(pairs, 'store' in output ? 'store' : settings.outputFormat);
  const store = { pages: () => pagesOf(documents), openSink: async () => sink };
  const reports = await inTemporaryFolder((folder) => {
    const splits = ['store' in input ? ALL_ROWS : writeFiles(path.join(folder, 'input'), documents)];
    const plan = { program: userProgram(job), settings, splits, partitions: 1, folder, outputOf: () => INTO_STORE };
    return runTasks(plan, { store, fileSystem: localFiles, report: () => undefined });
  });
  if (!settings.mapOnly) pairs.sort((a, b) => a[0].compare(b[0]) || a[1].compare(b[1]));
  const counters = {};
  for (const report of reports) addCounters(counters, report.counters);
  return {
    pairs: pairs.map(([key, value]) => [key.toString(), value.toString()]),
    counters,
    skipped: reports.flatMap(({ skipped }) => skipped.map(({ message }) => message)),
  };
}

function documentsOf(records: LocalInput, { input = { files: '' }, settings }: JobDescription): Documents {
  const documents = Object.entries(records).map(([name, value]) => [name, toBuffer(asTextOrBytes(value))] as const);
  if (!Array.isArray(records)) return documents;
  if ('store' in input) return documents.map(([index, bytes]) => [input.store + index, bytes]);
  const parsed = records.some((record) => typeof record === 'object' && !types.isUint8Array(record));
  const format = parsed ? 'jsonl' : fileFormat(input.files, settings).format;
  return [[`records.${format}`, Buffer.concat(documents.flatMap(([, bytes]) => [bytes, Buffer.from('\n')]))]];
}

/** Returns a sink that appends pairs to a list. The sink rejects any pair that an output file of the given format would reject. */
function listSink(pairs: [Buffer, Buffer][], format: ResultSink['format']): ResultSink {
  const done = (): Promise<void> => Promise.resolve();
  return {
    resumed: undefined,
    due: false,
    format,
    refusal: (key, value) => (format === 'store' ? undefined : LINE_FORMATS[format].refusal(key, value)),
    add: (key, value) => void pairs.push([Buffer.from(key), Buffer.from(value)]),
    save: done,
    finish: done,
    close: done,
  };
}
