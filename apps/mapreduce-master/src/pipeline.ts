import { escapeGlob, isS3 } from '@synod/files';
import type { JobId, PipelineGraph } from '@synod/mapreduce';
import type { JobSettings } from '@synod/engine';
import {
  type Acceptance,
  type AcceptedJob,
  inputPrefixes,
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

/** A client's validated description of a pipeline. */
export interface PipelineSpec {
  readonly program: Program;
  readonly settings: JobSettings;
  /** Stages, each after those that it reads. */
  readonly stages: readonly StageSpec[];
}

export type AcceptedPipeline = PipelineSpec & Acceptance;

export interface PipelinePayloads extends JobPayloads {
  readonly pipeline: AcceptedPipeline;
}

export type Graph = PipelineGraph<PipelinePayloads>;

export function isPipeline(spec: JobSpec | PipelineSpec): spec is PipelineSpec {
  return 'stages' in spec;
}

/** Returns the names of the stages that a stage reads, without repeats. */
export function earlierStagesOf({ inputs }: StageSpec): string[] {
  return [...new Set(Object.values(inputs).flatMap((input) => (input.kind === 'stage' ? [input.name] : [])))];
}

export function outputFoldersOf({ stages }: PipelineSpec): string[] {
  return stages.flatMap(({ output }) => (output?.kind === 'folder' ? [output.path] : []));
}

/** Returns a stage with only the inputs that the user has named, for the checks before any stage runs. */
export function withoutScratch({ inputs, ...stage }: StageSpec): Omit<StageSpec, 'inputs'> & Pick<JobSpec, 'input'> {
  const places = Object.entries(inputs).flatMap(([name, input]) => (input.kind === 'stage' ? [] : [[name, input]]));
  return { ...stage, input: { kind: 'named', places: Object.fromEntries(places) as Record<string, Place> } };
}

/** Returns the prefixes in the store that any stage reads. */
export function allInputPrefixes({ stages }: PipelineSpec): Buffer[] {
  return stages.map(withoutScratch).flatMap(inputPrefixes);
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
      overwritten: output.kind === 'store' ? overwrittenBy(output, allInputPrefixes(spec)) : [],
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
