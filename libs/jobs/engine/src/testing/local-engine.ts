import { readFileSync } from 'node:fs';
import path from 'node:path';
import { localFiles } from '@synod/files';
import { addCounters } from '@synod/mapreduce';
import { FORMATS } from '@synod/runtime';
import { splitStarts } from '../files/file-cuts';
import { Manifests } from '../manifest/manifests';
import { ALL_ROWS, INTO_STORE, lookupsIn, pagesOf, writeFiles } from '../input/local-input';
import { inTemporaryFolder, runTasks } from '../local/local-tasks';
import type { ResultSink } from '../attempt/result-sink';
import type { Program } from '../programs/program';
import { describeJob } from '../settings/definition';
import { DEFAULT_SETTINGS, type JobSettings } from '../settings/settings';
import type { ExecutorReport, FileRange, Finished, Order, OutputOrder, ShuffleOrder } from '../attempt/orders';
import type { StorePort } from '../attempt/store-port';
import { userProgram } from '../user/user-program';

export interface LocalJob extends Pick<Order, 'skip' | 'placeFile'> {
  readonly program: Program;
  readonly settings?: JobSettings;
  readonly documents: Readonly<Record<string, Uint8Array | string>>;
  /** Location of the documents. The default is `files`. */
  readonly from?: 'files' | 'store';
  readonly splitBytes?: number;
  /** Explicit file ranges, each of which becomes one split. They override `splitBytes`. */
  readonly ranges?: readonly FileRange[];
  readonly partitions?: ShuffleOrder['partitions'];
  /** Size at which tables spill to disk. */
  readonly memoryBytes?: number;
  /** Factory for a sink that writes the results to the store. If absent, the results are written to files. */
  readonly openSink?: () => ResultSink;
  readonly lookups?: Partial<Pick<StorePort, 'read' | 'scan'>>;
  readonly report?: (report: ExecutorReport) => void;
}

export interface LocalOutcome {
  /** Contents of the output files. */
  readonly parts: Buffer[];
  readonly counters: Record<string, number>;
  readonly reports: Finished[];
}

/** Test double of a cluster. Runs all map and reduce tasks of a job in this process, one after another, with real files. */
export function runLocally(job: LocalJob): Promise<LocalOutcome> {
  const { program, settings = DEFAULT_SETTINGS, partitions = 1, skip, placeFile } = job;
  const { memoryBytes, openSink, report = () => undefined } = job;
  const documents = Object.entries(job.documents).map(([name, bytes]) => [name, Buffer.from(bytes)] as const);
  return inTemporaryFolder(async (folder) => {
    const whole = writeFiles(path.join(folder, 'input'), documents);
    const cuts = job.ranges?.map((range) => [range]) ?? (await cut(whole, settings, job.splitBytes));
    const splits = job.from === 'store' ? [ALL_ROWS] : cuts.map((ranges) => ({ ...whole, ranges }));
    const files: string[] = [];
    const outputOf = (index: number): OutputOrder =>
      openSink ? INTO_STORE : { kind: 'file', path: (files[index] = path.join(folder, `output-${index}`)) };
    const store = {
      ...lookupsIn([]),
      ...job.lookups,
      pages: () => pagesOf(documents),
      openSink: async () => openSink!(),
    };
    const plan = { program, settings, splits, partitions, outputOf, folder, skip, placeFile };
    const reports = await runTasks(plan, { store, fileSystem: localFiles, report, memoryBytes });
    const counters = {};
    for (const finished of reports) addCounters(counters, finished.counters);
    return { parts: files.map((file) => readFileSync(file)), counters, reports };
  });
}

/** Runs a user's job locally, with the settings from the job's definition. The result's `text` is the concatenation of all output files. */
export async function runJob(
  job: unknown,
  documents: LocalJob['documents'],
  options: Partial<LocalJob> = {},
): Promise<LocalOutcome & { text: string }> {
  const settings = { ...describeJob(job).settings, valueFormat: FORMATS.shuffledValues };
  const outcome = await runLocally({ program: userProgram(job), settings, documents, ...options });
  return { ...outcome, text: Buffer.concat(outcome.parts).toString() };
}

/** Cuts files as the planner does. Without a size, all files form one split. */
async function cut(
  { folder, ranges }: ReturnType<typeof writeFiles>,
  settings: JobSettings,
  splitBytes: number | undefined,
): Promise<(readonly FileRange[])[]> {
  if (splitBytes === undefined) return ranges.length === 0 ? [] : [ranges];
  const splits: FileRange[][] = [];
  for (const { document, end: size } of ranges) {
    const file = { document: Buffer.from(document), size, stamp: '' };
    const input = {
      folder: Buffer.from(folder),
      files: [file],
      manifests: new Manifests(localFiles),
      open: () => localFiles.open(Buffer.concat([folder, document])),
    };
    const starts = await splitStarts(input, file, settings, splitBytes, new AbortController().signal);
    splits.push(...starts.map((start, at) => [{ document, start, end: starts[at + 1] ?? size }]));
  }
  return splits;
}
