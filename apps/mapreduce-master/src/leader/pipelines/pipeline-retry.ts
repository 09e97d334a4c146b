// Invariant `retry-keeps-only-valid-outputs`. A retry decides about each output of the earlier runs:
//
//   finished, still there, input files unchanged    kept; the stages that only it needs do not run
//   finished, and it rewrites an input              kept in any case, because a second rewrite would apply twice
//   any other folder that an earlier run wrote      replaced; its manifest proves the writer
//   all else                                        written as in a first run
//
// Nothing proves who has written a row of the store. So a prefix or a collection with rows is refused, unless it is merged or replaced.
// The store also has no stamps that show a change, so a kept output shows the store as it was at its own run.
import { DEFAULT_SETTINGS, readManifest } from '@synod/engine';
import { confinedFiles } from '@synod/files';
import type { JobId, PipelineView } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { bytesOf, inputPrefixes, placeText, type Source, sourcesOf } from '../../job';
import { overlap } from '../../outputs';
import {
  allStagesOf,
  type EarlierOutput,
  earlierStagesOf,
  inputPrefixesOf,
  outputFoldersOf,
  type PipelinePayloads,
  type PipelineSpec,
  type StageSpec,
  withoutScratch,
} from '../../pipeline';
import { findInputs } from '../../planning/job-plan';
import type { JobStore } from '../../store/job-store';
import { refusalOf, type Submission } from '../admission';
import type { ResourcePorts } from '../../ports';
import { digestOf } from '../request-ids';
import { digestOfFiles, nameOf } from './shared-files';

/**
 * Returns the pipeline that a submission runs. For a retry, it has only the stages that are still needed.
 * @throws {SynodError} `failed-precondition` if such a stage would read a kept output
 */
export async function withoutFinishedWork(
  ports: ResourcePorts,
  id: JobId,
  submission: Submission<PipelineSpec>,
  signal: AbortSignal,
): Promise<PipelineSpec> {
  if (submission.failed === undefined) return submission.spec;
  try {
    return await new Retry(ports, submission, earlierOutputsOf(submission.failed), signal).plan();
  } catch (cause) {
    throw refusalOf(ports, id, cause);
  }
}

/** Reports whether an output in the store has rows. An output that the job may not read counts as having some. */
export async function holdsRows(store: JobStore, prefix: Buffer, token: string | undefined): Promise<boolean> {
  try {
    await store.checkEmpty(prefix, token);
    return false;
  } catch (error) {
    if (error instanceof SynodError && (error.kind === 'already-exists' || error.kind === 'permission-denied'))
      return true;
    throw error;
  }
}

/** Returns the outputs that a failed pipeline has finished, and those that it has inherited and left as they were. */
function earlierOutputsOf({ spec, jobs, remains }: PipelineView<PipelinePayloads>): EarlierOutput[] {
  const outputs = new Map(spec.retry?.earlier.map((output) => [output.stage, output]));
  for (const [index, stage] of spec.stages.entries()) {
    const view = jobs[index];
    if (!view || stage.output === undefined) continue;
    const digests = fileSourcesOf(spec, stage).map((source) => remains?.files[nameOf(source)]);
    const finished = {
      rows: view.counters['output-lines'] ?? 0,
      files: digests.includes(undefined) ? undefined : digestOf(digests),
    };
    if (view.outcome?.kind === 'succeeded') outputs.set(stage.name, { stage: stage.name, job: view.job, finished });
    else if (stage.output.kind === 'store') outputs.delete(stage.name);
  }
  return [...outputs.values()];
}

class Retry {
  private readonly spec: PipelineSpec;

  constructor(
    private readonly ports: ResourcePorts,
    private readonly submission: Submission<PipelineSpec>,
    private readonly earlier: readonly EarlierOutput[],
    private readonly signal: AbortSignal,
  ) {
    this.spec = submission.spec;
  }

  async plan(): Promise<PipelineSpec> {
    const { spec, earlier } = this;
    const valid: StageSpec[] = [];
    for (const stage of spec.stages) if (await this.isValid(stage)) valid.push(stage);
    // The rows of two stages in one place cannot be told apart.
    const kept = valid.filter((stage) => this.sharersOf(stage).every((other) => valid.includes(other)));
    const read = new Set(spec.stages.flatMap(earlierStagesOf));
    const last = spec.stages.filter((stage) => !read.has(stage.name) && !kept.includes(stage));
    const needed = withEarlierStages(spec, last);
    for (const stage of needed) refuseReading(stage, kept);
    const stages = await Promise.all(needed.map((stage) => this.overEarlierFolder(stage)));
    return { ...spec, stages, retry: { allStages: spec.stages, earlier } };
  }

  private async isValid(stage: StageSpec): Promise<boolean> {
    const { output } = stage;
    const { job, finished } = this.earlierOf(stage) ?? {};
    if (output === undefined || finished === undefined) return false;
    if (output.kind === 'folder') {
      if ((await this.writerOf(output.path, job)) !== job) return false;
    } else {
      const prefix = bytesOf(output.prefix);
      if (inputPrefixesOf(this.spec).some((input) => input.equals(prefix))) return true;
      // In a secure cluster, only the check of the accepted pipeline can look.
      const mayLook = this.submission.owner === '' && finished.rows > 0;
      if (mayLook && !(await holdsRows(this.ports.store, prefix, undefined))) return false;
    }
    return this.hasSameFiles(stage, finished.files);
  }

  private async hasSameFiles(stage: StageSpec, digest: string | undefined): Promise<boolean> {
    const { spec, signal } = this;
    const parent = { outputFolders: outputFoldersOf(spec) };
    const files = await this.files();
    const digests: string[] = [];
    try {
      for (const {
        input,
        settings: { where },
      } of fileSourcesOf(spec, stage)) {
        const alone = { input, settings: { ...DEFAULT_SETTINGS, ...(where && { where }) }, parent };
        const found = await findInputs(alone, files, this.submission.checkPath, { signal });
        digests.push(...found.flatMap((each) => ('found' in each ? digestOfFiles(each.found) : [])));
      }
    } catch (error) {
      // An input that was moved away cannot give a better output.
      if (error instanceof SynodError && error.kind === 'not-found') return true;
      throw error;
    }
    return digestOf(digests) === digest;
  }

  /** Lets a stage replace the folder of an earlier run. */
  private async overEarlierFolder(stage: StageSpec): Promise<StageSpec> {
    const { output, settings } = stage;
    const job = this.earlierOf(stage)?.job;
    if (output?.kind !== 'folder' || job === undefined) return stage;
    const replacing = { ...stage, settings: { ...settings, replace: true } };
    return (await this.writerOf(output.path)) === job ? replacing : stage;
  }

  /**
   * Returns the job that has written a folder; undefined if the folder is missing.
   * @param unmarked answer for a folder without a manifest
   */
  private async writerOf(folder: string, unmarked?: JobId): Promise<JobId | undefined> {
    await this.submission.checkPath(Buffer.from(folder));
    const files = await this.files();
    if ((await files.stat(Buffer.from(folder))) === undefined) return undefined;
    return (await readManifest(files, Buffer.from(`${folder}/`)))?.job ?? unmarked;
  }

  /** Returns the other stages that write a stage's place in the store. */
  private sharersOf(stage: StageSpec): StageSpec[] {
    return this.spec.stages.filter(
      (other) => other !== stage && prefixesOf(other).some((prefix) => writes(stage, prefix)),
    );
  }

  private earlierOf({ name }: StageSpec): EarlierOutput | undefined {
    return this.earlier.find(({ stage }) => stage === name);
  }

  private files(): ReturnType<typeof confinedFiles> {
    return confinedFiles(this.ports.fileSystem, this.ports.folders.allowedFor(this.submission.owner));
  }
}

/** Returns some stages, and all stages whose rows reach them, in the order of the pipeline. */
function withEarlierStages(spec: PipelineSpec, stages: readonly StageSpec[]): StageSpec[] {
  const all = allStagesOf(spec);
  const names = new Set(stages.map(({ name }) => name));
  for (const stage of all
    .toReversed()
    .values()
    .filter(({ name }) => names.has(name)))
    for (const name of earlierStagesOf(stage)) names.add(name);
  return all.filter(({ name }) => names.has(name));
}

/** Returns the inputs of files on which a stage's rows depend. */
function fileSourcesOf(spec: PipelineSpec, stage: StageSpec): Source[] {
  const sources = withEarlierStages(spec, [stage]).map(withoutScratch).flatMap(sourcesOf);
  return sources.filter(({ input }) => input.kind === 'files');
}

function prefixesOf({ output }: StageSpec): Buffer[] {
  return output?.kind === 'store' ? [bytesOf(output.prefix)] : [];
}

function writes(stage: StageSpec, prefix: Buffer): boolean {
  return prefixesOf(stage).some((own) => overlap({ prefix: own }, { prefix }));
}

/** The first run has read the store as it was before the kept output was written. That snapshot is gone. */
function refuseReading(stage: StageSpec, kept: readonly StageSpec[]): void {
  for (const input of inputPrefixes(withoutScratch(stage))) {
    const writer = kept.find((each) => writes(each, input));
    if (writer === undefined) continue;
    throw new SynodError(
      'failed-precondition',
      `stage ${stage.name} reads ${placeText(input)}, which stage ${writer.name} has already changed, so a retry would compute from other data; submit a pipeline for the missing outputs`,
    );
  }
}
