// One request runs the first step of a relation's query for many parents. It belongs to the store feature `relations`. The node answers for
// as many parents as fit into the bounds of one step, and the client asks again for the rest.
import { allEnded } from '../all-ended';
import { CONDITION_MAX } from '../conditions/operators';
import { QueryError } from '../field-error';
import { fieldsOf } from '../plans/query';
import { sizeOf, type StepResult } from '../queries/step';
import type { Walk } from '../queries/walk';
import { isPlain, parseRecord } from '../record-json';
import { INCLUDE_MAX } from './relation';

/** Fields of a relation, and their values for each parent. */
export interface StepLinks {
  readonly fields: readonly string[];
  readonly values: readonly (readonly unknown[][])[];
}

/** Size of the results, and units of a walk's work, at which the node begins no further parent. */
const ANSWER = { bytes: 2 << 20, work: 32 << 20 } as const;
/** Numbers of walks that run at once. In a split collection, each may wait for another node. */
const WAVE = { first: 4, max: 16 } as const;

/** @throws {QueryError} */
export function decodeLinks(text: unknown): StepLinks {
  const links = typeof text === 'string' ? parseRecord(text, 'the relation') : undefined;
  const { fields: names, values } = isPlain(links) ? links : { fields: [], values: [] };
  const fields = fieldsOf(names, 'a relation');
  const isList = (list: unknown): list is unknown[] => Array.isArray(list) && list.length > 0;
  const isLink = (link: unknown): link is unknown[][] =>
    isList(link) && link.length === fields.length && link.every(isList);
  const isWellFormed = fields.length <= INCLUDE_MAX.fields && isList(values) && values.every(isLink);
  if (isWellFormed && values.flat(2).length <= CONDITION_MAX.values) return { fields, values };
  throw new QueryError('the step of the relation is malformed or too large');
}

/**
 * Returns the results of the first parents: at least one.
 * @param run runs the step of one parent
 */
export async function stepLinks(
  { values }: StepLinks,
  run: (link: readonly unknown[][]) => Promise<readonly [StepResult, Pick<Walk, 'work'>]>,
): Promise<StepResult[]> {
  const results: StepResult[] = [];
  let [bytes, work] = [0, 0];
  for (let width: number = WAVE.first; width > 0 && results.length < values.length;) {
    for (const [result, walk] of await allEnded(values.slice(results.length, results.length + width).map(run))) {
      if (bytes >= ANSWER.bytes) return results;
      results.push(result);
      for (const match of result.matches) bytes += sizeOf(match);
      work += walk.work;
    }
    const usedShare = Math.max(bytes / ANSWER.bytes, work / ANSWER.work);
    width = Math.min(WAVE.max, Math.ceil(results.length / usedShare) - results.length);
  }
  return results;
}
