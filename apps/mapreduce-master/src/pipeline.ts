import { escapeGlob, isS3 } from '@synod/files';
import type { JobId, PipelineGraph } from '@synod/mapreduce';
import type { JobSettings } from '@synod/engine';
import {
  type Acceptance,
  type AcceptedJob,
  inputPrefixes,
  type Inputs,
  type JobPayloads,
  type JobSpec,
  overwrittenBy,
  type Place,
  type Program,
} from './job';

/** Validated description of a stage. */
export interface StageSpec extends Pick<JobSpec, 'settings' | 'reducers' | 'splitBytes'> {
  readonly name: string;
  readonly inputs: Readonly<Record<string, Place | { readonly kind: 'stage'; readonly name: string }>>;
  /** Absent if the stage writes scratch data. */
  readonly output?: JobSpec['output'] | undefined;
}

/** Output that an earlier run of a pipeline has finished. */
export interface EarlierOutput {
  readonly stage: string;
  /** Job of the stage in that run. */
  readonly job: JobId;
  /** Number of rows, and a digest of all files that the output depends on, if they are known. */
  readonly finished: { readonly rows: number; readonly files?: string | undefined };
}

/** A client's validated description of a pipeline. */
export interface PipelineSpec {
  readonly program: Program;
  readonly settings: JobSettings;
  /** Stages, each after those that it reads. */
  readonly stages: readonly StageSpec[];
  /** Present in a retry, whose `stages` are only those that run again. */
  readonly retry?: { readonly allStages: readonly StageSpec[]; readonly earlier: readonly EarlierOutput[] } | undefined;
}

export type AcceptedPipeline = PipelineSpec & Acceptance;

export interface PipelinePayloads extends JobPayloads {
  readonly pipeline: AcceptedPipeline;
  /** Facts for a retry: the digests of the input files by the name of the input. */
  readonly remains: { readonly files: Readonly<Record<string, string>> };
}

export type Graph = PipelineGraph<PipelinePayloads>;

export function isPipeline(spec: JobSpec | PipelineSpec): spec is PipelineSpec {
  return 'stages' in spec;
}

/** Returns the names of the stages that a stage reads, without repeats. */
export function earlierStagesOf({ inputs }: StageSpec): string[] {
  return [...new Set(Object.values(inputs).flatMap((input) => (input.kind === 'stage' ? [input.name] : [])))];
}

/** Returns the stages as they were submitted, with those that a retry does not run. */
export function allStagesOf({ stages, retry }: PipelineSpec): readonly StageSpec[] {
  return retry?.allStages ?? stages;
}

/** Returns the stages whose output a retry keeps. */
export function keptStagesOf({ stages, retry }: PipelineSpec) {
  return (retry?.allStages ?? []).flatMap((stage) => {
    const { job = '', finished } = retry?.earlier.find((each) => each.stage === stage.name) ?? {};
    return finished === undefined || stages.some(({ name }) => name === stage.name) ? [] : { ...stage, job, finished };
  });
}

/** Job, or stage of a pipeline without its scratch data. */
export type Part = Inputs & Pick<StageSpec, 'output'>;

export function partsOf(spec: JobSpec | PipelineSpec): Part[] {
  return isPipeline(spec) ? allStagesOf(spec).map(withoutScratch) : [spec];
}

export function outputFoldersOf(spec: JobSpec | PipelineSpec): string[] {
  return partsOf(spec).flatMap(({ output }) => (output?.kind === 'folder' ? [output.path] : []));
}

/** Returns a stage with only the inputs that the user has named, for the checks before any stage runs. */
export function withoutScratch({ inputs, ...stage }: StageSpec): Omit<StageSpec, 'inputs'> & Pick<JobSpec, 'input'> {
  const places = Object.entries(inputs).flatMap(([name, input]) => (input.kind === 'stage' ? [] : [[name, input]]));
  return { ...stage, input: { kind: 'named', places: Object.fromEntries(places) as Record<string, Place> } };
}

/** Returns the prefixes in the store that a job, or any stage of a pipeline, reads. */
export function inputPrefixesOf(spec: JobSpec | PipelineSpec): Buffer[] {
  return partsOf(spec).flatMap(inputPrefixes);
}

/** Returns the job of a stage, still without its token. Every master derives the same job. */
export function stageJobOf({ pipeline, spec, stages, scratch }: Graph, index: number): AcceptedJob {
  const { program, owner, readTs, traceparent, guardsOutputs } = spec;
  const { name, inputs, settings, reducers, splitBytes, output: final } = spec.stages[index]!;
  // Names that differ only in case would be one folder on some file systems.
  const scratchOf = (stage: string): string => `${scratch}/${stages.findIndex((each) => each.name === stage) + 1}`;
  const places = Object.entries(inputs).map(([source, input]): [string, Place] => [
    source,
    input.kind === 'stage' ? { kind: 'files', glob: escapeGlob(scratchOf(input.name)), isScratch: true } : input,
  ]);
  const output = final ?? { kind: 'folder', path: scratchOf(name) };
  const readsFiles = Object.values(inputs).some(({ kind }) => kind === 'files');
  return {
    ...{ program, output, reducers, splitBytes, owner, readTs, traceparent, guardsOutputs },
    input: { kind: 'named', places: Object.fromEntries(places) },
    settings: { ...settings, ...(output.kind === 'folder' && isS3(output.path) && { outputInS3: true }) },
    requestId: '',
    token: undefined,
    documents: 0,
    parent: {
      pipeline,
      overwritten: output.kind === 'store' ? overwrittenBy(output, inputPrefixesOf(spec)) : [],
      ...(settings.replace === true && { inputs: inputPrefixesOf(spec).map((prefix) => prefix.toString('base64')) }),
      outputFolders: readsFiles ? outputFoldersOf(spec) : [],
      scratch: scratch ?? '',
    },
  };
}

/** Returns the graph of an accepted pipeline. @param nonce random hexadecimal digits, which keep this run apart from any other with the same id */
export function graphOf(id: JobId, spec: AcceptedPipeline, nonce: string, scratch: string | undefined): Graph {
  const names = spec.stages.map(({ name }) => name);
  const stages = spec.stages.map((stage, index) => ({
    name: stage.name,
    job: `${id.slice(0, id.lastIndexOf('-'))}-${nonce}${String(index + 1).padStart(3, '0')}`,
    after: earlierStagesOf(stage).map((name) => names.indexOf(name)),
  }));
  return { pipeline: id, owner: spec.owner, spec, stages, scratch: scratch && `${scratch}/${id}-${nonce}` };
}
