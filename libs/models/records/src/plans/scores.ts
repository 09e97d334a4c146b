// A sort by relevance is a column of the order like any other, whose value is computed from the record.
import type { Condition } from '../conditions/condition';
import { textsAt } from '../conditions/field-values';
import { checkFieldName } from '../conditions/operators';
import { describe, QueryError } from '../field-error';
import { type Fields, isPlain } from '../record-json';
import { PREFIX_MARK, type Relevance, SCORED_TERMS_MAX, Scorer } from '../words/relevance';
import { typedTokensOf } from '../words/word-rule';

const WEIGHTS = { fields: 256, max: 1_000_000 } as const;
const scorers = new WeakMap<Relevance, Scorer>();

/**
 * Checks the arguments of `relevance`. Returns undefined if the condition searches for no word, so that all scores would be equal.
 * @param operands the weights, and in a step also the terms
 * @throws {QueryError}
 */
export function relevanceOf(operands: readonly unknown[], condition: Condition): Relevance | undefined {
  const [given = {}, sent] = operands;
  if (!isPlain(given) || Object.keys(given).length > WEIGHTS.fields)
    throw new QueryError(`relevance takes the weights of up to ${WEIGHTS.fields} fields, as in { title: 3, body: 1 }`);
  const searches = scoredSearchesIn(condition, '', true);
  const weights = new Map<string, number>(searches.flatMap(({ fields }) => fields.map((field) => [field, 1])));
  for (const [field, weight] of Object.entries(given)) {
    checkFieldName(field, 'relevance');
    if (typeof weight !== 'number' || !(weight >= 0 && weight <= WEIGHTS.max))
      throw new QueryError(
        `the weight of ${JSON.stringify(field)} is ${describe(weight)}: pass a number from 0 to ${WEIGHTS.max}`,
      );
    weights.set(field, weight);
  }
  const terms = sent ?? [...new Set(searches.flatMap((search) => search.terms))].slice(0, SCORED_TERMS_MAX);
  if (!Array.isArray(terms) || terms.length > SCORED_TERMS_MAX || !terms.every(isTerm))
    throw new QueryError('relevance takes only the weights');
  // The order of a sum decides its last digit.
  return terms.length === 0 ? undefined : { weights: [...weights].sort(([a], [b]) => (a < b ? -1 : 1)), terms };
}

export function scoreOf(relevance: Relevance, record: Fields): number {
  const scorer = scorers.getOrInsertComputed(relevance, ({ terms }) => new Scorer(terms));
  let score = 0;
  for (const [field, weight] of relevance.weights)
    score += weight * scorer.score(textsAt(record, { field, ignoreCase: false }));
  return score;
}

function isTerm(term: unknown): term is string {
  return typeof term === 'string' && term !== '' && term !== PREFIX_MARK;
}

/** Returns the searches whose words speak for a record. Those under `not` do not. */
function scoredSearchesIn(
  condition: Condition,
  path: string,
  isWanted: boolean,
): { readonly fields: string[]; readonly terms: string[] }[] {
  if ('parts' in condition) return condition.parts.flatMap((part) => scoredSearchesIn(part, path, isWanted));
  if (condition.kind === 'not') return scoredSearchesIn(condition.part, path, !isWanted);
  if (condition.kind === 'some') return scoredSearchesIn(condition.part, `${path}${condition.path}.`, isWanted);
  if (condition.kind !== 'words' || !isWanted) return [];
  const terms = typedTokensOf(condition.typed, condition.prefix !== undefined ? PREFIX_MARK : '');
  return [{ fields: condition.fields.map((field) => path + field), terms }];
}
