import type { mapreduceV1 } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { type Program, sourcesOf } from '../job';
import { areNested } from '../leader/admission';
import { mergeAndReplace, mergeWithoutStore, merging, replacing } from '../outputs';
import { earlierStagesOf, type PipelineSpec, type StageSpec, withoutScratch } from '../pipeline';
import { inStage } from '../leader/pipelines/pipeline-checks';
import {
  checkCondition,
  givenSettings,
  inputOf,
  invalid,
  namedInputsOf,
  outputOf,
  programOf,
  settingsOf,
  sizesOf,
} from './job-spec';

export const STAGES_MAX = 100;
/** Maximum size of a pipeline's description, which stays in the history. */
const SPEC_BYTES_MAX = 4 * 2 ** 20;

type WireSpec = mapreduceV1.JobSpec__Output;

/**
 * Checks the request for a pipeline and converts it.
 * @throws {SynodError} `invalid-argument`; the message names the stage and the mistake
 */
export function pipelineSpecOf(spec: WireSpec, bundle: Buffer | undefined): PipelineSpec {
  const program = programOf(spec, bundle);
  const settings = givenSettings(spec);
  if (program.kind !== 'user') throw invalid('a pipeline needs a user program');
  if (settings.pipeline === undefined) throw invalid('a job with stages needs {"pipeline": 1} among its settings');
  if (hasUnnamedInput(spec) || spec.inputs.length > 0 || hasOutput(spec) || settings.outputCollection !== undefined)
    throw invalid('a pipeline has no input or output of its own; name them in its stages');
  if (spec.stages.length > STAGES_MAX)
    throw invalid(`the pipeline has ${spec.stages.length} stages, more than ${STAGES_MAX}; divide it into several`);
  checkNames(spec.stages.map(({ name }) => name));
  const stages = spec.stages.map(({ name, spec: own }) => {
    try {
      if (own === null) throw invalid('spec is missing');
      return { name, ...stageOf(own, spec, program, settings.namespace) };
    } catch (error) {
      throw error instanceof SynodError ? inStage(name, error) : error;
    }
  });
  checkReads(stages);
  checkFolders(stages);
  const pipeline = { program, settings, stages: inOrder(stages) };
  if (JSON.stringify(pipeline).length > SPEC_BYTES_MAX)
    throw invalid(
      `the stages take more than ${SPEC_BYTES_MAX / 2 ** 20} MiB; name folders or patterns instead of files`,
    );
  if (settings.replace !== true) return spec.merge ? merging(pipeline) : pipeline;
  if (spec.merge) throw mergeAndReplace();
  return replacing(pipeline);
}

function stageOf(spec: WireSpec, { user }: WireSpec, program: Program, namespace = ''): Omit<StageSpec, 'name'> {
  if (spec.program !== undefined || spec.stages.length > 0)
    throw invalid('a stage has no program and no stages of its own');
  if (spec.inputs.length === 0) throw invalid('inputs is missing; a stage has named inputs');
  const given = givenSettings(spec);
  if (given.pipeline !== undefined) throw invalid('settings.pipeline belongs to the pipeline itself');
  if ((given.namespace ?? '') !== namespace) throw invalid("settings.namespace differs from the pipeline's");
  const inputs = namedInputsOf(spec, (input): StageSpec['inputs'][string] =>
    input.input === 'stage' && input.inputPrefix === undefined
      ? { kind: 'stage', name: input.stage ?? '' }
      : inputOf(input, given),
  );
  const settings = settingsOf({ ...spec, user: user ?? null }, given, program, Object.keys(inputs));
  const isFinal = hasOutput(spec) || settings.outputCollection !== undefined;
  if (spec.merge && !isFinal) throw mergeWithoutStore();
  if (settings.replace === true && !isFinal) throw invalid('settings.replace is for a stage with an output');
  const stage = { inputs, settings, ...sizesOf(spec), output: isFinal ? outputOf(spec, settings) : undefined };
  for (const source of sourcesOf(withoutScratch({ name: '', ...stage }))) checkCondition(source);
  return stage;
}

function hasUnnamedInput({ input, inputPrefix }: WireSpec): boolean {
  return input !== undefined || inputPrefix !== undefined;
}

function hasOutput({ output, storeOutput, outputPrefix }: WireSpec): boolean {
  return output !== '' || !!storeOutput || outputPrefix !== undefined;
}

function checkNames(names: readonly string[]): void {
  for (const [index, name] of names.entries()) {
    if (!/^[a-z0-9-]{1,64}$/i.test(name))
      throw invalid(`the name of a stage has 1 to 64 letters, digits and dashes, unlike ${quoted(name)}`);
    if (names.indexOf(name) < index) throw invalid(`two stages have the name ${name}`);
  }
}

function checkReads(stages: readonly StageSpec[]): void {
  for (const stage of stages) {
    for (const name of earlierStagesOf(stage)) {
      const earlier = stages.find((each) => each.name === name);
      if (earlier === undefined) throw invalid(`stage ${stage.name} reads ${quoted(name)}, but no stage has that name`);
      if (earlier.output !== undefined)
        throw invalid(
          `stage ${stage.name} reads stage ${name}, which has an output; only a stage without an output passes its rows on`,
        );
    }
  }
}

function checkFolders(stages: readonly StageSpec[]): void {
  const writers = stages.flatMap(({ name, output }) => (output?.kind === 'folder' ? [{ name, ...output }] : []));
  for (const [index, later] of writers.entries()) {
    const rival = writers.slice(0, index).find(({ path }) => areNested(path, later.path));
    if (rival === undefined) continue;
    const folders = rival.path === later.path ? `both write ${later.path}` : `write ${rival.path} and ${later.path}`;
    throw invalid(`stages ${rival.name} and ${later.name} ${folders}; give each a folder outside the other's`);
  }
}

/** Sorts stages so that each comes after those that it reads. Stages that are already in such an order keep it. */
function inOrder(stages: readonly StageSpec[]): StageSpec[] {
  const sorted = new Set<StageSpec>();
  const visit = (stage: StageSpec, readers: readonly string[]): void => {
    if (sorted.has(stage)) return;
    const path = [...readers, stage.name];
    if (readers.includes(stage.name))
      throw invalid(`the stages form a cycle: ${path.slice(readers.indexOf(stage.name)).join(' reads ')}`);
    for (const earlier of stages) if (earlierStagesOf(stage).includes(earlier.name)) visit(earlier, path);
    sorted.add(stage);
  };
  for (const stage of stages) visit(stage, []);
  return [...sorted];
}

function quoted(name: string): string {
  return JSON.stringify(name.slice(0, 80));
}
