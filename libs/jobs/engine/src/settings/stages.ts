import { FORMATS, OLDEST_FORMATS } from '@synod/runtime';
import { anObject, aString, byName, fields, rule, type Rule, wholeNumber } from './rules';

/** Position of a step among the calls that the pipeline's `build` makes, from 0. */
export type StepId = number;

/** Way of the rows of one named input through the map of a stage. */
export interface Feed {
  /** Step that reads the input. Absent if the input is the output of an earlier stage. */
  readonly read?: StepId;
  /** Steps that run on each row, in order. */
  readonly steps: readonly StepId[];
  /** Index among the inputs of the stage's shuffle: 0 or 1 in a join, and the table in a query. */
  readonly side: number;
}

/** Steps that one stage runs. The submitter chooses them, and each executor finds their functions by running `build` again. */
export interface StageSettings {
  /** Format of the rows, by which an older worker refuses the stage. Absent for format 1. */
  readonly format?: number;
  /** Hash of the pipeline's steps, by which an executor notices that `build` has described other steps. */
  readonly graph: string;
  /** Time of the pipeline, in milliseconds since 1970. */
  readonly timeMs: number;
  readonly feeds: Readonly<Record<string, Feed>>;
  /** Step that needs rows with equal keys together. Absent in a stage without reduce tasks. */
  readonly shuffle?: StepId;
  /** Steps that run on each row that the shuffle yields. */
  readonly steps: readonly StepId[];
  /** Step that writes an output of the pipeline. Absent if the rows go to later stages. */
  readonly write?: StepId;
}

const anId = wholeNumber(0, 2 ** 31);
const someIds = rule('a list of whole numbers', (ids) => Array.isArray(ids) && ids.every(Number.isSafeInteger));

export const aStageFormat = rule(
  `the format ${OLDEST_FORMATS.pipelineStages} or ${FORMATS.pipelineStages}; a later one needs newer masters and workers`,
  (it) => it === OLDEST_FORMATS.pipelineStages || it === FORMATS.pipelineStages,
);

export const aStage: Rule = (stage, path) => {
  const aFeed = fields({ read: anId, steps: someIds, side: anId });
  const timeMs = rule('a time', Number.isSafeInteger);
  fields({
    format: aStageFormat,
    graph: aString,
    timeMs,
    feeds: byName(aFeed),
    shuffle: anId,
    steps: someIds,
    write: anId,
  })(stage, path);
  anObject((stage as StageSettings).feeds, `${path}.feeds`);
};
