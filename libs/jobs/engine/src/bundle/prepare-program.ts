import path from 'node:path';
import { FORMATS, SynodError } from '@synod/runtime';
import type { JobLimits } from '../api/job';
import type { Pipeline } from '../api/pipeline';
import {
  aTime,
  checkedPipeline,
  isPipeline,
  pipelineSettings,
  sharedSettings,
  stepsOf,
} from '../pipeline/plan/definition';
import { planStages, type StageDescription } from '../pipeline/plan/planner';
import { encodeQuery, queryBuild, type SingleQuery } from '../pipeline/plan/single-query';
import { refuseUnusedSteps } from '../pipeline/plan/unused-steps';
import { type ParamTexts, paramTexts, paramValues } from '../settings/params';
import type { JobSettings } from '../settings/settings';
import { describeJob, type JobDescription } from '../settings/definition';
import { bundleProgram } from './bundle';
import { loadInThread } from './loader';
import { outlineOf, replayOf } from './outline';

/** Time limit for the top-level code of a program. */
const LOAD_TIMEOUT_MS = 20_000;
/** Maximum size of a bundle. The masters keep each bundle in their journal. */
export const BUNDLE_BYTES_MAX = 8 * 2 ** 20;
const SOURCE_MAP = '//# sourceMappingURL=data:';

/** User program that is ready for submission. */
export interface PreparedProgram extends JobDescription {
  /** Name of the program's source file, for job lists and error messages. */
  readonly name: string;
  /** Source text of a CommonJS module that imports only Node's built-in modules. */
  readonly bundle: Uint8Array;
  /** Stages of a pipeline, each after those that it reads. A pipeline has no input and no output of its own. */
  readonly stages?: readonly StageDescription[];
}

/** Choices of the submitter on which the stages of a pipeline depend. A job ignores them. */
export interface PipelineArguments {
  readonly params?: Readonly<Record<string, unknown>> | undefined;
  /** Time of the pipeline. The default is now. */
  readonly time?: Date | undefined;
}

/**
 * Bundles a program and reads its settings. This runs on the client, because a master never runs user code.
 * @throws {SynodError} `invalid-argument` with one line if the program does not compile, does not load, or is not a valid job
 */
export async function prepareProgram(
  file: string,
  given: PipelineArguments = {},
  loadTimeoutMs = LOAD_TIMEOUT_MS,
): Promise<PreparedProgram> {
  const whole = Buffer.from(await bundleProgram(file));
  // The source map only improves error messages, so a large program runs without one.
  const bundle = whole.length > BUNDLE_BYTES_MAX ? whole.subarray(0, whole.lastIndexOf(SOURCE_MAP)) : whole;
  if (bundle.length > BUNDLE_BYTES_MAX) {
    const size = `${bundle.length} bytes with its imports, more than ${BUNDLE_BYTES_MAX}`;
    throw new SynodError(
      'invalid-argument',
      `${file} has ${size}; import less, and put data into a side file or an input`,
    );
  }
  try {
    const outline = outlineOf(await loadInThread(bundle, loadTimeoutMs));
    const description = isPipeline(outline)
      ? await describePipeline(outline, bundle, given, loadTimeoutMs)
      : describeJob(outline);
    return { name: path.basename(file), bundle, ...description };
  } catch (error) {
    throw error instanceof SynodError ? new SynodError(error.kind, `${file}: ${error.message}`) : error;
  }
}

/** Runs a pipeline's `build` with the submitter's choices, and plans the stages. */
async function describePipeline(
  outline: unknown,
  bundle: Uint8Array,
  { params: given = {}, time = new Date() }: PipelineArguments,
  timeoutMs: number,
): Promise<Omit<PreparedProgram, 'name' | 'bundle'>> {
  const pipeline = checkedPipeline(outline);
  const { params = {} } = pipeline;
  const texts = paramTexts(params, given);
  aTime(time, 'time');
  const { calls } = await loadInThread(bundle, timeoutMs, { params: paramValues(params, texts), time });
  return planPipeline({ ...pipeline, build: replayOf(calls) }, texts, time);
}

/**
 * Plans the built-in pipeline that runs one query.
 * @throws {SynodError} `invalid-argument` if a table, a value, the output or a limit is invalid
 */
export function prepareQuery(query: SingleQuery, limits: JobLimits = {}): PreparedProgram {
  const bundle = encodeQuery(query);
  const pipeline = checkedPipeline({ limits, build: queryBuild(bundle) });
  return { name: 'sql', bundle, ...planPipeline(pipeline, {}, new Date(), { singleQuery: FORMATS.singleQuery }) };
}

/** @param marks further settings of all stages */
function planPipeline(
  pipeline: Pipeline,
  texts: ParamTexts,
  time: Date,
  marks: Partial<JobSettings> = {},
): Omit<PreparedProgram, 'name' | 'bundle'> {
  const steps = stepsOf(pipeline, texts, time.getTime());
  refuseUnusedSteps(steps, pipeline);
  // `Intl` knows the zone too, but its first use takes 30 ms.
  const timeZone = process.env['TZ'] ?? Temporal.Now.timeZoneId();
  return {
    settings: pipelineSettings(pipeline),
    params: pipeline.params ?? {},
    stages: planStages(steps, { ...sharedSettings(pipeline), ...marks, timeZone }, time.getTime()),
  };
}
