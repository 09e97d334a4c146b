import { types } from 'node:util';
import { FORMATS, SynodError } from '@synod/runtime';
import type { Pipeline } from '../../api/pipeline';
import { SKIPPED_MAX_DEFAULT } from '../../settings/definition';
import { paramDeclarations, type ParamTexts, paramValues } from '../../settings/params';
import { aBoolean, aFunction, fields, oneOf, rule } from '../../settings/rules';
import { DEFAULT_SETTINGS, type JobSettings, SETTING_RULES } from '../../settings/settings';
import { Graph } from './builder';
import type { Step } from './steps';

export const aTime = rule('a valid Date', (it) => types.isDate(it) && !Number.isNaN(it.getTime()));

const aPipeline = fields({
  build: aFunction,
  params: paramDeclarations,
  onError: oneOf('fail', 'skip'),
  maxSkipped: SETTING_RULES.skippedMax,
  deterministic: aBoolean,
  allowUnusedSteps: aBoolean,
  limits: SETTING_RULES.limits,
});

/** Returns true for a result of `definePipeline`. */
export function isPipeline(exported: unknown): boolean {
  return typeof exported === 'object' && exported !== null && Symbol.for('synod.pipeline') in exported;
}

/** @throws {SynodError} `invalid-argument`; the message names the field */
export function checkedPipeline(exported: unknown): Pipeline {
  aPipeline(exported, 'pipeline');
  const pipeline = exported as Pipeline;
  aFunction(pipeline.build, 'the last argument of definePipeline');
  if (types.isAsyncFunction(pipeline.build) || types.isGeneratorFunction(pipeline.build))
    throw new SynodError(
      'invalid-argument',
      'the function of definePipeline only describes steps, and cannot be async or a generator',
    );
  if (pipeline.maxSkipped !== undefined && pipeline.onError !== 'skip')
    throw new SynodError('invalid-argument', "pipeline.maxSkipped needs onError: 'skip'");
  return pipeline;
}

/** Returns the settings that all stages of a pipeline share. */
export function sharedSettings({ onError, maxSkipped, deterministic = true, limits = {} }: Pipeline): JobSettings {
  const skippedMax = onError === 'skip' ? (maxSkipped ?? SKIPPED_MAX_DEFAULT) : 0;
  return { ...DEFAULT_SETTINGS, format: 'auto', skippedMax, deterministic, limits };
}

/** Returns the settings of the pipeline itself. */
export function pipelineSettings(pipeline: Pipeline): JobSettings {
  return { ...sharedSettings(pipeline), pipeline: FORMATS.pipelineStages };
}

/** Runs a pipeline's `build`, and returns the steps that it has described. */
export function stepsOf({ build, params = {} }: Pipeline, texts: ParamTexts, timeMs: number): readonly Step[] {
  const graph = new Graph(paramValues(params, texts), timeMs);
  try {
    build(graph.context);
  } finally {
    graph.close();
  }
  return graph.steps;
}
