import { type InputFiles, totalBytes } from '@synod/engine';
import type { JobPlan } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { type AcceptedJob, type Base64, bytesOf, type JobPayloads, type JobSpec, type SizedSplit } from '../job';
import type { JobStore } from '../store/job-store';
import { needsScan, splitFiles } from './file-splits';
import { boundariesOf, sampleLines } from './range-sample';
import { checkSplitCount, partitionsFor, splitBytesFor } from './sizes';

export type Plan = JobPlan<JobPayloads>;

/** Maximum size of all journal entries of one job. */
const JOB_BYTES_MAX = 128 * 2 ** 20;
/** Typical size of a finished task's journal entry, in bytes. Each partition adds one more byte. */
const COMPLETION_BYTES = 500;
/** Maximum input size of a tiny job, whose tasks finish faster than one write to the journal. */
const TINY_JOB_BYTES = 64 * 1024;

/**
 * Reports whether a job can be planned quickly, while the submitting client waits. Planning is slow only if an input file must be read in
 * full.
 */
export function isQuickToPlan(spec: JobSpec, input: InputFiles, slots: number): boolean {
  const splitBytes = splitBytesFor(spec, totalBytes(input), slots);
  return !input.files.some((file) => needsScan(file, spec.settings, splitBytes));
}

/** Divides a job over files into tasks. @throws {SynodError} `invalid-argument` if the job is too large */
export async function planFiles(spec: JobSpec, input: InputFiles, slots: number, signal: AbortSignal): Promise<Plan> {
  const splits = await splitFiles(input, spec.settings, splitBytesFor(spec, totalBytes(input), slots), signal);
  return planOf(spec, splits, () => sampleLines(input, spec.settings));
}

/** Divides a job over the store into tasks. @throws {SynodError} `not-found` if no key has the prefix */
export async function planRows(job: AcceptedJob, prefix: Base64, store: JobStore, slots: number): Promise<Plan> {
  const rows = { prefix: bytesOf(prefix), readTs: BigInt(job.readTs ?? 0), token: job.token };
  const splits = await store.split(rows, (inputBytes) => splitBytesFor(job, inputBytes, slots));
  return planOf(job, splits, () => store.sample(rows));
}

/** Estimates the size of a job's journal entries after all maps have finished. */
export function journalBytes({ input, partitions }: Plan): number {
  return input.splits.reduce((sum, split) => sum + JSON.stringify(split).length + COMPLETION_BYTES + partitions, 0);
}

/** Returns a description of an input split, for use in error messages. */
export function describeSplit({ splits }: Plan['input'], index: number): string {
  const text = (bytes: unknown): string => (typeof bytes === 'string' ? bytesOf(bytes).toString() : '');
  const { files, store } = splits[index] ?? {};
  const [first, ...others] = files?.ranges ?? [];
  if (first === undefined) {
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
