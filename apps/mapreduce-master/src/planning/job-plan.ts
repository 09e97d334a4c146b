import { realpath } from 'node:fs/promises';
import { findFiles, type InputFiles, needsScan, type PathCheck, type SearchOptions, totalBytes } from '@synod/engine';
import { isS3 } from '@synod/files';
import type { JobPlan } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import {
  type AcceptedJob,
  bytesOf,
  type Inputs,
  type JobPayloads,
  type JobSpec,
  type SizedSplit,
  type Source,
  sourcesOf,
} from '../job';
import type { InputRows, JobStore } from '../store/job-store';
import { CHECKED_FILES_MAX, fileSplitBytes, splitFiles } from './file-splits';
import { boundariesOf, sampleLines } from './range-sample';
import { checkSplitCount, partitionsFor, splitBytesFor } from './sizes';

export type Plan = JobPlan<JobPayloads>;

/** Maximum size of all journal entries of one job. */
const JOB_BYTES_MAX = 128 * 2 ** 20;
/** Typical size of a finished task's journal entry, in bytes. Each partition adds one more byte. */
const COMPLETION_BYTES = 500;
/** Maximum input size of a tiny job, whose tasks finish faster than one write to the journal. */
const TINY_JOB_BYTES = 64 * 1024;

/** Input of a job, with its files or its prefix in the store. */
export type FoundInput = Omit<Source, 'input'> & ({ readonly found: InputFiles } | { readonly prefix: Buffer });

/** Dependencies of `planJob`. */
export interface Planning {
  /** Number of tasks that the workers can run at once. */
  readonly slots: number;
  readonly store: Pick<JobStore, 'split' | 'sample'>;
  readonly signal: AbortSignal;
}

/**
 * Lists the files of every input.
 * @throws {SynodError} `not-found` if a glob matches nothing; `invalid-argument` if a file lies in one of the `replaced` folders
 */
export async function findInputs(
  job: Inputs & { readonly parent?: { readonly outputFolders: readonly string[] } | undefined },
  fileSystem: Parameters<typeof findFiles>[0],
  check: PathCheck,
  { replaced = [], ...options }: Omit<SearchOptions, 'where'> & { readonly replaced?: readonly string[] },
): Promise<FoundInput[]> {
  const inputs: FoundInput[] = [];
  for (const { input, ...source } of sourcesOf(job)) {
    if (input.kind === 'store') {
      inputs.push({ ...source, prefix: bytesOf(input.prefix) });
      continue;
    }
    const found = input.isScratch
      ? await findFiles(fileSystem, input.glob, () => Promise.resolve(), options)
      : await findFiles(fileSystem, input.glob, check, { ...options, where: source.settings.where });
    const read = withoutFolders(found, job.parent?.outputFolders ?? []);
    for (const folder of replaced) await refuseFilesIn(folder, read);
    inputs.push({ ...source, found: read });
  }
  return inputs;
}

/** Invariant `replace-deletes-no-input`. A link may give a file a second path. */
async function refuseFilesIn(replaced: string, { folder, files }: InputFiles): Promise<void> {
  const resolve = (file: string): Promise<string> | string => (isS3(file) ? file : realpath(file).catch(() => file));
  const inside = `${await resolve(replaced)}/`;
  for (const { document } of files) {
    const file = `${folder.toString()}${document.toString()}`;
    if (!(await resolve(file)).startsWith(inside)) continue;
    throw new SynodError(
      'invalid-argument',
      `the input ${file} lies in the output ${replaced}, and replace would delete it; narrow the input, or choose another output`,
    );
  }
}

function withoutFolders(found: InputFiles, folders: readonly string[]): InputFiles {
  const base = found.folder.toString();
  const inner = folders.filter((folder) => folder.startsWith(base)).map((folder) => `${folder.slice(base.length)}/`);
  if (inner.length === 0) return found;
  const files = found.files.filter(({ document }) => !inner.some((folder) => document.toString().startsWith(folder)));
  return { ...found, files };
}

/**
 * Reports whether a job can be planned quickly, while the submitting client waits. Planning is slow if an input file must be read in full,
 * or the starts of many files. The store can be read only after the job is accepted, because that needs the job's token.
 */
export function isQuickToPlan(spec: JobSpec, inputs: readonly FoundInput[], slots: number): boolean {
  return inputs.every((input) => {
    if (!('found' in input)) return false;
    const splitBytes = splitBytesFor(spec, totalBytes(input.found), slots);
    const large = input.found.files.filter(({ size }) => size > splitBytes);
    return large.length <= CHECKED_FILES_MAX && !large.some((file) => needsScan(file, input.settings, splitBytes));
  });
}

/**
 * Divides a job into tasks. Each task reads from one input.
 * @throws {SynodError} `invalid-argument` if the job is too large; `not-found` if an input in the store is missing
 */
export async function planJob(
  job: JobSpec & Partial<Pick<AcceptedJob, 'readTs' | 'token' | 'parent'>>,
  inputs: readonly FoundInput[],
  { slots, store, signal }: Planning,
): Promise<Plan> {
  const splitBytes = (inputBytes: number): number => splitBytesFor(job, inputBytes, slots);
  const rowsOf = (prefix: Buffer): InputRows => ({ prefix, readTs: BigInt(job.readTs ?? 0), token: job.token });
  // A job whose only input is a prefix without keys most likely has a typing error.
  const needsKeys = inputs.length === 1 && job.parent === undefined;
  const splits: SizedSplit[] = [];
  for (const { name, settings, ...input } of inputs) {
    const own = await ('found' in input
      ? splitFiles(input.found, settings, await fileSplitBytes(job, input.found, settings, slots), signal)
      : store.split(
          { ...rowsOf(input.prefix), condition: settings.condition, unchecked: settings.unchecked, needsKeys },
          splitBytes,
        ));
    for (const { split, bytes } of own) splits.push({ split: name === '' ? split : { ...split, source: name }, bytes });
    // A query needs the columns of an empty output too. A task reads them from its manifest.
    if (own.length === 0 && job.parent !== undefined && 'found' in input && settings.format !== 'text')
      splits.push(emptySplit({ name, settings, ...input }));
  }
  const first = inputs[0] as FoundInput;
  // A job without data still runs its tasks: a total over no rows is a row, and a CSV file has its header.
  if (splits.length === 0) splits.push(emptySplit(first));
  // Only the built-in `sort` needs a sample, and it has one input.
  const plan = await planOf(job, splits, () =>
    'found' in first ? sampleLines(first.found, first.settings) : store.sample(rowsOf(first.prefix)),
  );
  return { ...plan, documents: fileCount(inputs) };
}

function emptySplit({ name: source, ...input }: FoundInput): SizedSplit {
  // The manifest of the folder may name the columns of the rows that a query did not find.
  const files = { folder: ('found' in input ? input.found.folder : Buffer.from('/')).toString('base64'), ranges: [] };
  return { split: source === '' ? { files } : { files, source }, bytes: 0 };
}

export function fileCount(inputs: readonly FoundInput[]): number {
  return inputs.reduce((sum, input) => sum + ('found' in input ? input.found.files.length : 0), 0);
}

/** Estimates the size of a job's journal entries after all maps have finished. */
export function journalBytes({ input, partitions }: Plan): number {
  return input.splits.reduce((sum, split) => sum + JSON.stringify(split).length + COMPLETION_BYTES + partitions, 0);
}

/** Returns a description of an input split, for use in error messages. */
export function describeSplit({ splits }: Plan['input'], index: number): string {
  const text = (bytes: unknown): string => (typeof bytes === 'string' ? bytesOf(bytes).toString() : '');
  const { files, store } = splits[index] ?? {};
  if (store?.query) return `a part of the query of the collection ${store.query.collection}`;
  const [first, ...others] = files?.ranges ?? [];
  if (first === undefined) {
    if (files) return 'the empty input';
    const [from, to] = [store?.ranges?.[0], store?.ranges?.at(-1)];
    return `the keys from ${JSON.stringify(text(from?.start))} in shard ${from?.shard} to ${JSON.stringify(text(to?.end))} in shard ${to?.shard}`;
  }
  const more = others.length === 0 ? '' : ` and ${others.length} more files`;
  return `bytes ${Number(first.start)} to ${Number(first.end)} of ${text(first.document)}${more}`;
}

async function planOf(spec: JobSpec, splits: readonly SizedSplit[], sample: () => Promise<Buffer[]>): Promise<Plan> {
  checkSplitCount(splits.length);
  const { program, output, settings, reducers } = spec;
  const splitBytes = splits.map(({ bytes }) => bytes);
  const inputBytes = splitBytes.reduce((sum, bytes) => sum + bytes, 0);
  const writesFiles = output.kind === 'folder';
  const callsOut = settings.asynchronous || settings.rate !== undefined;
  const tiny = splits.length === 1 && inputBytes <= TINY_JOB_BYTES && !callsOut;
  const earlyReduce = tiny && writesFiles && !settings.mapOnly && (reducers ?? 1) === 1;
  const partitions = earlyReduce ? 1 : partitionsFor(spec, inputBytes);
  const byRange = program.kind === 'built-in' && program.name === 'sort' && partitions > 1;
  const plan: Plan = {
    input: {
      splits: splits.map(({ split }) => split),
      boundaries: byRange ? boundariesOf(await sample(), partitions) : [],
    },
    splitBytes,
    partitions,
    reduceStarts: reducers === undefined ? 'by-size' : Array.from({ length: partitions }, (_, index) => index),
    earlyReduce,
    deterministic: settings.deterministic,
    // A backup would repeat calls to other systems, or take the store's fence away from the running attempt.
    backups: { map: !callsOut && (writesFiles || !settings.mapOnly), reduce: writesFiles },
    skipsMax: settings.skippedMax,
    mapsRunningMax: settings.rate === undefined ? undefined : 1,
  };
  if (journalBytes(plan) <= JOB_BYTES_MAX) return plan;
  const limit = `${JOB_BYTES_MAX / 2 ** 20} MiB`;
  throw new SynodError(
    'invalid-argument',
    `the job needs more than ${limit} of journal; use larger splits, fewer reducers or fewer files`,
  );
}
