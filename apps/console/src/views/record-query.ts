// Turns the form of the page Collections into the arguments of `find` and `aggregate`.
import {
  type Fields,
  indexSearchOf,
  parseGroups,
  parseRecord,
  parseQuery,
  parseSort,
  recordShapeOf,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import {
  anyOf,
  type Client,
  hasWords,
  type Query,
  type RecordCondition,
  relevance,
  type StoredCollection,
} from '@synod/sdk';
import {
  type CollectionShape,
  type ConditionQuery,
  isSearch,
  type RecordPaging,
  type RecordQuery,
  SHOWN_GROUPS_MAX,
  type TypedTotals,
} from '../api';
import { conditionOf } from '../condition-text';

/** Time limit of a query, so that a scan ends before the page stops waiting for it. */
export const QUERY_MS = 30_000;

/** Opens the collections of a query through the visitor's client, so that the cluster checks the visitor's right to read each. */
export async function queryOf(synod: Client, request: RecordQuery): Promise<Query<Fields>> {
  const collection = await synod.collection(request.collection);
  const info = await collection.describe();
  if ('where' in request) {
    const shape = recordShapeOf(info);
    const where = request.where.map(([field, typed]) => [field, conditionOf(typed, shape?.fieldAt(field)?.types)]);
    const search = indexSearchOf(info, request.index, Object.fromEntries(where) as Fields);
    return collection.find(search.condition as RecordCondition<Fields>, search.options);
  }
  const search = searchIn(request, info);
  const json = search === undefined ? request.condition.trim() : '';
  const written = parseQuery(json || '{}', ifTyped(request.include, String));
  requireVisibleKey(request, info);
  const open = async (name: string) => [name, await synod.collection(name)] as const;
  const related = new Map(await Promise.all(written.collections.map(open)));
  const { condition, ...relations } = written.bind((name) => related.get(name));
  return (collection as StoredCollection).find(search ?? condition, {
    ...relations,
    sort: sortOf(request) ?? (search && relevance()),
    scan: request.scan,
    index: request.index || undefined,
  });
}

/** Returns the JSON of each included relation by its name. */
export function relationsOf(request: RecordQuery): Fields {
  return 'where' in request ? {} : (ifTyped(request.include, (text) => parseRecord(text, 'include')) ?? {});
}

/** Returns the options of `page` that choose its place. */
export function pagingOf({ reverse, from, before, skip }: RecordPaging) {
  // A skip counts from the cursor, so later pages would leave out records.
  if (before !== '') return { reverse, before };
  if (from !== '') return { reverse, after: from };
  return { reverse, skip: ifTyped(skip, skipIn) ?? 0 };
}

export function sortOf(request: RecordQuery): ReturnType<typeof parseSort> | undefined {
  return 'where' in request ? undefined : ifTyped(request.sort, parseSort);
}

/** Returns the options of `aggregate`. */
export function reportIn({ each, by, sum, avg, min, max, distinct, sort, limit }: TypedTotals): Fields {
  return {
    each: ifTyped(each, String),
    by: ifTyped(by, parseGroups),
    sum: ifTyped(sum, namesIn),
    avg: ifTyped(avg, namesIn),
    min: ifTyped(min, namesIn),
    max: ifTyped(max, namesIn),
    distinct: ifTyped(distinct, namesIn),
    sort: ifTyped(sort, parseSort),
    // One more group tells that the table is incomplete.
    limit: Math.min(ifTyped(limit, limitIn) ?? Infinity, SHOWN_GROUPS_MAX + 1),
  };
}

/** Returns a search in the fields of the word indexes. Returns undefined for JSON. */
function searchIn({ condition, index }: ConditionQuery, { indexes }: CollectionShape): object | undefined {
  const text = condition.trim();
  const wordIndexes = indexes.filter(({ words }) => words !== undefined);
  if (!isSearch(text)) return undefined;
  if (wordIndexes.length === 0)
    throw new SynodError(
      'invalid-argument',
      'the collection has no word index to search; type the condition as JSON, such as {"name":"Ada"}',
    );
  const chosen = wordIndexes.find(({ name }) => name === index);
  return anyOf(...(chosen ? [chosen] : wordIndexes).map(({ words = [] }) => hasWords(text, { fields: words })));
}

/** Refuses a relation that would hide a field of the key. Its row would then lead to another record, or to none. */
function requireVisibleKey(request: ConditionQuery, { key }: CollectionShape): void {
  const hidden = Object.keys(relationsOf(request)).find((name) => key.includes(name));
  if (hidden !== undefined)
    throw new SynodError(
      'invalid-argument',
      `${JSON.stringify(hidden)} is a field of the key; give the relation another name`,
    );
}

function ifTyped<T>(text: string, parse: (text: string) => T): T | undefined {
  return text.trim() === '' ? undefined : parse(text.trim());
}

function namesIn(text: string): string[] {
  return text.split(',').map((name) => name.trim());
}

function skipIn(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new SynodError('invalid-argument', 'the number of records to skip must be an integer from 0');
}

function limitIn(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new SynodError('invalid-argument', 'the number of groups must be a positive integer');
}
