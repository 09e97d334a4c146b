// Runs the stages of a pipeline one after another in this process, with the programs that the workers run.
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { types } from 'node:util';
import { type AllFiles, filesOf, LASTING } from '@synod/files';
import { addCounters, SkipTally } from '@synod/mapreduce';
import { PRIVATE_FOLDER } from '@synod/runtime';
import type { Params, ParamValues } from '../api/context';
import type { Finished, SplitOrder } from '../attempt/orders';
import type { StorePort } from '../attempt/store-port';
import { resultFiles } from '../files/result-files';
import { ALL_ROWS, type Documents, lookupsIn, pagesOf, writeFiles } from '../input/local-input';
import { aTime, checkedPipeline, sharedSettings, stepsOf } from '../pipeline/plan/definition';
import { planStages, type StageDescription } from '../pipeline/plan/planner';
import { refuseUnusedSteps } from '../pipeline/plan/unused-steps';
import type { ReadStep, Step, WriteStep } from '../pipeline/plan/steps';
import { decodeRow, encodeRow } from '../pipeline/rows/row-json';
import { stageProgram } from '../pipeline/stage/stage-program';
import { paramTexts } from '../settings/params';
import { byName, fields } from '../settings/rules';
import { DEFAULT_SETTINGS, type JobSettings } from '../settings/settings';
import { settingsFor } from '../settings/sources';
import { LocalKeys, someKeys } from './local-keys';
import { documentsOf, type LocalInput, someRecords } from './local-records';
import { inTemporaryFolder, type LocalPlan, runTasks, withoutRepeats } from './local-tasks';
import { intoNamedFolder, namedSplits } from './named-files';

/** Outcome of `runLocal` for a pipeline. */
export interface LocalPipelineResult {
  /** Rows of each output, by its collection, folder or prefix as the pipeline writes it. A folder that was really written is absent. */
  readonly outputs: Record<string, unknown[]>;
  /** Counters of all stages together. */
  readonly counters: Record<string, number>;
  /** Error message of each skipped row. */
  readonly skipped: string[];
}

/** Choices of the submitter, for `runLocal` with a pipeline. */
export interface LocalPipelineOptions<P = Params> {
  /** Values of parameters. A string is read as the parameter's type. */
  readonly params?: { readonly [Name in keyof P]?: ParamValues<P>[Name] | string };
  /** Key fields of the collections that are written, as in `{ totals: ['customer'] }`. With them, two records with one key fail the run. */
  readonly keys?: Readonly<Record<string, readonly string[]>>;
  /** Time of the pipeline. The default is now. */
  readonly time?: Date;
}

/** Input of a stage in a local run. */
interface LocalFeed {
  readonly splits: readonly SplitOrder[];
  /** Settings that replace the input's own. */
  readonly reading?: Partial<JobSettings>;
  /** Rows of the store, for a split of that kind. */
  readonly documents?: Documents;
  /** Whether the splits hold scratch data, although the step reads something else. */
  readonly standsIn?: true;
}

const AS_SCRATCH = { outputFormat: 'text', outputGzip: false, outputTable: undefined };

export async function runPipeline(
  exported: unknown,
  records: Readonly<Record<string, LocalInput>> | undefined,
  options: LocalPipelineOptions,
): Promise<LocalPipelineResult> {
  fields({ params: byName(() => undefined), keys: someKeys, time: aTime })(options, 'options');
  const pipeline = checkedPipeline(exported);
  const timeMs = options.time?.getTime() ?? Date.now();
  const steps = stepsOf(pipeline, paramTexts(pipeline.params ?? {}, options.params ?? {}), timeMs);
  refuseUnusedSteps(steps, pipeline);
  const stages = planStages(steps, sharedSettings(pipeline), timeMs);
  if (records !== undefined) {
    const names = steps.flatMap((step) => (step.kind === 'read' ? [step.name] : []));
    fields(Object.fromEntries(names.map((name) => [name, someRecords])))(records, 'records');
  }
  return inTemporaryFolder(async (folder) => {
    const run = new LocalRun(steps, records, folder, new LocalKeys(options.keys));
    for (const stage of stages) await run.stage(stage);
    return run.result;
  });
}

class LocalRun {
  readonly result: LocalPipelineResult = { outputs: {}, counters: {}, skipped: [] };
  private readonly fileSystem: AllFiles = filesOf(process.env, LASTING);
  /** Paths of the files that each finished stage has written. */
  private readonly scratch = new Map<string, string[]>();
  private readonly skips = new SkipTally();

  constructor(
    private readonly steps: readonly Step[],
    private readonly records: Readonly<Record<string, LocalInput>> | undefined,
    private readonly folder: string,
    private readonly keys: LocalKeys,
  ) {}

  async stage(description: StageDescription): Promise<void> {
    const { name, output, settings } = description;
    const writeId = settings.stage!.write;
    const ownFolder = this.records === undefined && output && 'folder' in output ? output : undefined;
    if (ownFolder !== undefined)
      return intoNamedFolder(this.fileSystem, ownFolder, settings, (outputOf) =>
        this.run(description, 'own', outputOf),
      );
    const folder = path.join(this.folder, `${name}.rows`);
    await intoNamedFolder(this.fileSystem, { folder }, DEFAULT_SETTINGS, (outputOf) =>
      this.run(description, 'scratch', outputOf),
    );
    const parts = (await resultFiles(this.fileSystem, folder)).map((file) => path.join(folder, file.name));
    this.scratch.set(name, parts);
    if (writeId === undefined) return;
    const { outputs } = this.result;
    const { name: place } = this.steps[writeId] as WriteStep;
    const rows = parts.flatMap((part) => readFileSync(part, 'utf8').split('\n').slice(0, -1).map(decodeRow));
    for (const row of rows as { key: string | number | bigint }[]) {
      if (output && 'store' in output) this.keys.addKey(Buffer.from(`${output.store}${row.key}`));
      if (output && 'collection' in output) this.keys.addRecord(output.collection, row);
    }
    outputs[place] = [...(Object.hasOwn(outputs, place) ? outputs[place]! : []), ...rows];
  }

  private async run(
    description: StageDescription,
    output: 'own' | 'scratch',
    outputOf: LocalPlan['outputOf'],
  ): Promise<void> {
    const stage = description.settings.stage!;
    const folder = path.join(this.folder, description.name);
    mkdirSync(folder, PRIVATE_FOLDER.mode);
    const feeds = new Map<string, LocalFeed>();
    for (const source of Object.keys(stage.feeds)) feeds.set(source, await this.feedOf(description, source));
    const all = [...feeds];
    const reads = new Set(all.flatMap(([source, { standsIn }]) => (standsIn ? [stage.feeds[source]!.read!] : [])));
    const inputs = Object.fromEntries(
      all.map(([source, { reading }]) => [source, reading ?? description.settings.inputs![source]!]),
    );
    const settings = { ...description.settings, inputs, ...(output === 'scratch' && AS_SCRATCH) } as JobSettings;
    const store: StorePort = {
      ...lookupsIn([]),
      pages: ({ source = '' }: SplitOrder & { source?: string }) => pagesOf(feeds.get(source)?.documents ?? []),
      openSink: () => Promise.reject(new Error('a local pipeline writes only files')),
    };
    const splits = all.flatMap(([source, feed]) => feed.splits.map((split) => ({ ...split, source })));
    const plan = {
      program: stageProgram(this.steps, stage, { reads, output }),
      settings,
      splits,
      partitions: 1,
      folder,
      outputOf,
    };
    this.count(await runTasks(plan, { store, fileSystem: this.fileSystem, report: () => undefined }));
  }

  private async feedOf({ inputs, settings }: StageDescription, source: string): Promise<LocalFeed> {
    const input = inputs[source]!;
    if ('stage' in input) return { splits: this.scratch.get(input.stage)!.map(wholeFile) };
    const { name, place, row } = this.steps[settings.stage!.feeds[source]!.read!] as ReadStep;
    if (this.records === undefined && 'files' in place)
      return { splits: await namedSplits(this.fileSystem, { inputs: { [source]: place }, settings }) };
    const given = this.records?.[name];
    someRecords(
      given,
      `runLocal has no ${'files' in place ? 'files' : 'store'} here, so records[${JSON.stringify(name)}]`,
    );
    if (
      'files' in place &&
      row === 'data' &&
      Array.isArray(given) &&
      !given.some((it) => typeof it === 'string' || types.isUint8Array(it))
    ) {
      const lines = Buffer.from(given.map((record) => `${encodeRow(record)}\n`).join(''));
      return { splits: [this.filesOf(name, [['records', lines]])], reading: { format: 'text' }, standsIn: true };
    }
    const { documents, reading } = documentsOf(given!, place, settingsFor(settings, source));
    const { format } = reading;
    if ('files' in place)
      return { splits: [this.filesOf(name, documents)], reading: { ...settings.inputs![source], format } };
    const isRead = ([key]: Documents[number]): boolean => key.startsWith(place.store);
    return { splits: [ALL_ROWS], documents: documents.filter(isRead) };
  }

  /** Writes the given records of an input. Equal records get the same path in every stage, so that a bad one counts once. */
  private filesOf(input: string, documents: Documents): SplitOrder {
    const hash = createHash('sha256').update(JSON.stringify(input));
    for (const [name, bytes] of documents) hash.update(JSON.stringify([name, bytes.length])).update(bytes);
    return writeFiles(path.join(this.folder, hash.digest('hex')), documents);
  }

  private count(reports: readonly Finished[]): void {
    for (const { counters, skipped } of withoutRepeats(reports, this.skips)) {
      addCounters(this.result.counters, counters);
      this.result.skipped.push(...skipped.map(({ message }) => message));
    }
  }
}

function wholeFile(file: string): SplitOrder {
  const range = { document: Buffer.from(path.basename(file)), start: 0, end: statSync(file).size };
  return { kind: 'files', folder: Buffer.from(path.dirname(file) + path.sep), ranges: range.end > 0 ? [range] : [] };
}
