import { type Condition, EVERYTHING, narrowsNothing, NOTHING } from '../conditions/condition';
import { checkFieldName, conditionOf } from '../conditions/operators';
import { type DividedCondition, hasTestsOf, ownPartsOf, type RelatedCondition } from '../conditions/related-condition';
import { isCompound } from '../conditions/unclear-paths';
import type { Definition } from '../definition';
import { describe, naming, QueryError } from '../field-error';
import type { Layout } from '../layout';
import { isOrdering, orderedField, relevanceOperandsIn, type SortField } from '../ordering';
import { isPlain } from '../record-json';
import { relevanceOf } from './scores';

/** Checked arguments of `find`. */
export interface Query {
  /** Condition on the record's own fields. */
  readonly condition: Condition;
  /** Parts with `has`, which must hold too. Absent if there are none. */
  readonly related?: readonly RelatedCondition<Relation>[] | undefined;
  /** As in `DividedCondition`. */
  readonly hasEmptySearch?: true;
  /** Empty if any order will do. */
  readonly sort: readonly SortField[];
  /** Relations whose results `sort` names, with only the fields that it needs. */
  readonly sortRelations?: readonly Relation[] | undefined;
  /** Sort that the caller has given, if this call needs no order. Only advice uses it. */
  readonly unusedSort?: readonly SortField[] | undefined;
  /** Fields to return; undefined for all. */
  readonly select?: readonly string[] | undefined;
  /** Fields that the caller receives, if `select` has more for the sake of a relation. */
  readonly shown?: readonly string[] | undefined;
  /**
   * Paths that the call reads in each match. Present only if it needs neither the other fields, nor the version or the deadline, so that
   * the copies in an index can stand for the records.
   */
  readonly uses?: readonly string[] | undefined;
  /** Whether the query may examine and sort any number of records. */
  readonly scan: boolean;
  /** Name of the index to read, or `key`; undefined to let the planner choose. */
  readonly index?: string | undefined;
  /** Check that runs before each plan, and throws if a definition refuses the query. */
  readonly checkBy?: (definition: Definition) => void;
}

/** Query with its relations. `Target` is the caller's handle of a collection. */
export interface Selection<Target = unknown> {
  /** Query to run. Its `select` also has the fields that the relations need. */
  readonly query: Query;
  /** Fields that the caller has selected; undefined for all. */
  readonly select: readonly string[] | undefined;
  readonly include: readonly Relation<Target>[];
  /** Paths that need not fit the schema. */
  readonly unchecked?: readonly string[];
}

/** Checked arguments of `one`, `many`, `countOf` or a total. The relation of a `has` is a count that stops at 1. */
export interface Relation<Target = unknown> extends Selection<Target> {
  /** Field of the parent that gets the result; in a `has`, the name of the related collection. */
  readonly name: string;
  readonly kind: 'one' | 'many' | 'countOf' | 'sumOf' | 'minOf' | 'maxOf';
  readonly target: Target;
  /** Fields of a related record, and the fields of the parent that they must equal. */
  readonly fields: readonly string[];
  readonly parentFields: readonly string[];
  /** Paths in the related records that a total measures, or by which the parents sort. */
  readonly paths: readonly string[];
  /** Leading fields of both keys on which the relation does not join, on purpose. */
  readonly across: readonly string[];
  /** Number of matches for each parent at which the reading stops. */
  readonly limit: number;
  /** Whether the joining fields must identify one record. */
  readonly isSingle: boolean;
}

/** Query for all records, in the order of their keys. */
export const ALL_RECORDS: Query = { condition: EVERYTHING, sort: [], scan: true, index: 'key' };

export const SORT_FIELDS_MAX = 16;
export const LISTED_FIELDS_MAX = 256;
const FIND_OPTIONS = ['sort', 'select', 'scan', 'index'];

/** Checks and encodes the arguments of `find(condition, options)`. */
export function queryOf(layout: Layout, where: unknown, options: unknown = {}): Query {
  return queryWith(layout, { condition: naming(layout.name, () => conditionOf(where)), related: [] }, options);
}

/** Does the same for a condition that is checked already. */
export function queryWith(
  layout: Layout,
  { condition, related, hasEmptySearch }: DividedCondition<Relation>,
  options: unknown,
): Query {
  return naming(layout.name, () => {
    if (!isPlain(options)) throw new QueryError(`the options of find are ${describe(options)}: pass an object`);
    const { sort = {}, select, scan = false, index } = options;
    const other = Object.keys(options).find((name) => !FIND_OPTIONS.includes(name));
    if (other !== undefined) {
      const advice =
        'it takes sort, select, include, scan, index and unchecked; pass a limit or a cursor to the next call, as in page({ limit })';
      throw new QueryError(`find has no option ${JSON.stringify(other)}: ${advice}`);
    }
    if (typeof scan !== 'boolean') throw new QueryError(`scan is ${describe(scan)}: pass true or false`);
    if (index !== undefined && typeof index !== 'string')
      throw new QueryError(`index is ${describe(index)}: pass a name`);
    const query = {
      condition,
      sort: sortOf(sort, wholeConditionOf({ condition, related })),
      select: select === undefined ? undefined : selectOf(select),
      scan,
      index,
      ...(hasEmptySearch === true && { hasEmptySearch }),
    };
    return related.length === 0 ? query : { ...query, related };
  });
}

/** Returns all that a query asks of a record's own fields, also beside a `has` in an `anyOf`. The result is no test of a record. */
export function wholeConditionOf({ condition, related = [] }: Pick<Query, 'condition' | 'related'>): Condition {
  return related.length === 0 ? condition : { kind: 'all', parts: [condition, ...ownPartsOf(related)] };
}

/** Reports whether a query selects all records, or all that have a text, whatever the related collections hold. */
export function selectsAll({ condition, related = [] }: Query): boolean {
  const holds = (part: RelatedCondition<Relation>): boolean => {
    if ('parts' in part) return part.kind === 'all' ? part.parts.every(holds) : part.parts.some(holds);
    return part.kind === 'own'
      ? narrowsNothing(part.condition)
      : part.isNegated && part.relation.query.condition === NOTHING;
  };
  return narrowsNothing(condition) && related.every(holds);
}

export function sortsByRelation({ sort }: Query): boolean {
  return sort.some(({ isRelated }) => isRelated === true);
}

/** Returns the relations that decide which records a query finds, and in which order. */
export function decidingRelations(query: Query): Relation[] {
  const tested = hasTestsOf(query.related ?? []).map(({ relation }) => relation);
  return sortsByRelation(query) ? [...tested, ...(query.sortRelations ?? [])] : tested;
}

/** Reports whether a query has such relations, which only the client can read. */
export function dependsOnRelations(query: Query): boolean {
  return query.related !== undefined || sortsByRelation(query);
}

/**
 * Returns a text that only queries with equal `has` share; empty for a query without any.
 * @param textOf returns the text of a plain condition
 */
export function relatedText({ related = [] }: Query, textOf: (condition: Condition) => string): string {
  const text = (part: RelatedCondition<Relation>): unknown => {
    if ('parts' in part) return [part.kind, part.parts.map(text)];
    if (part.kind === 'own') return textOf(part.condition);
    const { name, fields, parentFields, query } = part.relation;
    return [part.isNegated, name, fields, parentFields, textOf(query.condition), relatedText(query, textOf)];
  };
  return related.length === 0 ? '' : JSON.stringify(related.map(text));
}

/** Returns the query of a call that returns only the selected fields of its records, without their versions and deadlines. */
export function withoutVersions(query: Query): Query {
  return query.select === undefined ? query : { ...query, uses: query.select };
}

/** Returns a query whose records also have some further paths. */
export function alsoSelecting(query: Query, paths: readonly string[]): Query {
  if (query.select === undefined) return query;
  const select = [...new Set([...query.select, ...paths])];
  // A path with a dot may be the name of a field, which `select` cannot express.
  const fits = select.length <= LISTED_FIELDS_MAX && !paths.some(isCompound);
  return {
    ...query,
    select: fits ? select : undefined,
    uses: fits && query.uses ? select : undefined,
    shown: query.shown ?? query.select,
  };
}

/** Checks an option that lists fields, and returns a copy. */
export function fieldsOf(given: unknown, option: string): string[] {
  if (!Array.isArray(given) || given.length > LISTED_FIELDS_MAX)
    throw new QueryError(`${option} takes an array of up to ${LISTED_FIELDS_MAX} field names`);
  for (const field of given) checkFieldName(field, option);
  return [...new Set(given as string[])];
}

function sortOf(given: unknown, condition: Condition): SortField[] {
  const example = "as in { createdAt: 'desc' }";
  if (!isPlain(given) || Object.keys(given).length > SORT_FIELDS_MAX)
    throw new QueryError(`sort takes an object with up to ${SORT_FIELDS_MAX} fields, ${example}`);
  return Object.entries(given).flatMap(([field, direction]): SortField | [] => {
    checkFieldName(field, 'sort');
    const weights = relevanceOperandsIn(direction);
    if (weights !== undefined) {
      const relevance = relevanceOf(weights, condition);
      return relevance === undefined ? [] : { field, isDescending: true, relevance };
    }
    if (isOrdering(direction)) return orderedField(direction, field);
    if (direction === 'asc' || direction === 'desc') return { field, isDescending: direction === 'desc' };
    throw new QueryError(`sort needs 'asc' or 'desc' for the field ${JSON.stringify(field)}, ${example}`);
  });
}

function selectOf(given: unknown): string[] {
  const fields = fieldsOf(given, 'select');
  const nested = fields.find((field) => field.includes('.'));
  if (nested === undefined) return fields;
  throw new QueryError(`select names ${JSON.stringify(nested)}: it takes only fields at the top of a record`);
}
