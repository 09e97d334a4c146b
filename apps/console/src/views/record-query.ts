// Turns the form of the page Collections into the arguments of `find` and `aggregate`.
import { type Fields, indexSearchOf, parseGroups, parseOperators, parseSort, recordShapeOf } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { anyOf, type Collection, hasWords, type Query, type RecordCondition } from '@synod/sdk';
import {
  type CollectionShape,
  type ConditionQuery,
  type RecordQuery,
  SHOWN_GROUPS_MAX,
  type TypedTotals,
} from '../api';
import { conditionOf } from '../condition-text';

/** Time limit of a query, so that a scan ends before the page stops waiting for it. */
export const QUERY_MS = 30_000;

export async function queryOf(collection: Collection, request: RecordQuery): Promise<Query<Fields>> {
  const info = await collection.describe();
  if ('where' in request) {
    const shape = recordShapeOf(info);
    const where = request.where.map(([field, typed]) => [field, conditionOf(typed, shape?.fieldAt(field)?.types)]);
    const search = indexSearchOf(info, request.index, Object.fromEntries(where) as Fields);
    return collection.find(search.condition as RecordCondition<Fields>, search.options);
  }
  const options = { sort: sortOf(request), scan: request.scan, index: request.index || undefined };
  return collection.find(conditionIn(request, info) as RecordCondition<Fields>, options);
}

export function sortOf(request: RecordQuery): ReturnType<typeof parseSort> | undefined {
  return 'where' in request ? undefined : ifTyped(request.sort, parseSort);
}

/** Returns the options of `aggregate`. */
export function reportIn({ each, by, sum, avg, min, max, sort, limit }: TypedTotals): Fields {
  return {
    each: ifTyped(each, String),
    by: ifTyped(by, parseGroups),
    sum: ifTyped(sum, namesIn),
    avg: ifTyped(avg, namesIn),
    min: ifTyped(min, namesIn),
    max: ifTyped(max, namesIn),
    sort: ifTyped(sort, parseSort),
    // One more group tells that the table is incomplete.
    limit: Math.min(ifTyped(limit, limitIn) ?? Infinity, SHOWN_GROUPS_MAX + 1),
  };
}

/** Reads a condition as JSON. If the collection has word indexes, a text without an opening brace is a search in their fields. */
function conditionIn({ condition, index }: ConditionQuery, { indexes }: CollectionShape): unknown {
  const text = condition.trim() || '{}';
  const wordIndexes = indexes.filter(({ words }) => words !== undefined);
  if (text.startsWith('{') || wordIndexes.length === 0) return parseOperators(text);
  const chosen = wordIndexes.find(({ name }) => name === index);
  return anyOf(...(chosen ? [chosen] : wordIndexes).map(({ words = [] }) => hasWords(text, { fields: words })));
}

function ifTyped<T>(text: string, parse: (text: string) => T): T | undefined {
  return text.trim() === '' ? undefined : parse(text.trim());
}

function namesIn(text: string): string[] {
  return text.split(',').map((name) => name.trim());
}

function limitIn(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new SynodError('invalid-argument', 'the number of groups must be a positive integer');
}
