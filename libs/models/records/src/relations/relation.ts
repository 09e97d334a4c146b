// A relation is an ordinary query of another collection, to whose condition each parent adds its own values. Its files:
//   relations/relation        checks the arguments
//   relations/relation-json   reads the same arguments from JSON
//   relations/sort-relations  finds the relations that a sort names
//   relations/links           groups the parents by their values
//   relations/single-match    checks that `one` has at most one match
//   relations/shared-scope    checks that no tenant is forgotten
//   inclusion/inclusion       goes through the relations level by level, and enforces the limits of a result
//   inclusion/link-groups     decides which parents are read together
//   inclusion/read-links      reads one relation for all parents
//   inclusion/related-steps   filters and sorts the parents by their relations
//   inclusion/led-steps       finds the parents of some related records
//   queries/link-steps        runs the first steps of many parents in one request
import { testsOf } from '../conditions/condition';
import { checkFieldName } from '../conditions/operators';
import {
  type DividedCondition,
  dividedCondition,
  type HasTest,
  hasTestsOf,
  type RelatedCondition,
} from '../conditions/related-condition';
import { describe, naming, QueryError } from '../field-error';
import { flatMapped } from '../flat-mapped';
import type { Layout } from '../layout';
import { sortedPathsOf } from '../ordering';
import { canLead } from '../plans/planner';
import {
  alsoSelecting,
  decidingRelations,
  fieldsOf,
  type Query,
  queryWith,
  type Relation,
  type Selection,
  wholeConditionOf,
  withoutVersions,
} from '../plans/query';
import { isPlain } from '../record-json';
import { relationNamedBy, withSortRelations } from './sort-relations';

/** Largest `include`. Relations count on all levels, also those of `has`. A record that several parents include counts for each. */
export const INCLUDE_MAX = { relations: 16, levels: 4, fields: 8, records: 100_000, bytes: 64 << 20 } as const;

const TOTAL_OPTIONS = ['where', 'scan', 'index', 'unchecked', 'across'];
export const RELATION_OPTIONS: Readonly<Record<Relation['kind'], readonly string[]>> = {
  one: ['where', 'sort', 'select', 'include', 'scan', 'index', 'unchecked', 'across'],
  many: ['where', 'sort', 'limit', 'select', 'include', 'scan', 'index', 'unchecked', 'across'],
  countOf: ['where', 'limit', 'scan', 'index', 'unchecked', 'across'],
  sumOf: TOTAL_OPTIONS,
  minOf: TOTAL_OPTIONS,
  maxOf: TOTAL_OPTIONS,
};
/** Measure of each kind of relation that is a total. */
export const TOTALS: Readonly<Partial<Record<Relation['kind'], 'sum' | 'min' | 'max'>>> = {
  sumOf: 'sum',
  minOf: 'min',
  maxOf: 'max',
};
const CALL = 'synod.relation';

/** Result of `one`, `many`, `countOf` or a total. It holds a function, so no parser of a request's body can make one. */
export class RelationCall<Target> {
  readonly [CALL]: () => Relation<Target>;

  /**
   * @param operands the field of a total, and then the options
   * @throws {SynodError} `invalid-argument`
   */
  constructor(kind: Relation['kind'], layout: Layout, target: Target, on: unknown, ...operands: unknown[]) {
    const relation = naming(layout.name, (): Relation<Target> => {
      const paths = kind in TOTALS ? [measuredField(kind, operands[0])] : [];
      const { [paths.length]: options = {} } = operands;
      if (!isPlain(options)) throw new QueryError(`the options of ${kind} are ${describe(options)}: pass an object`);
      const known = RELATION_OPTIONS[kind];
      const other = Object.keys(options).find((name) => !known.includes(name));
      if (other !== undefined)
        throw new QueryError(`${kind} has no option ${JSON.stringify(other)}: it takes ${known.join(', ')}`);
      const { where, limit = kind === 'one' ? 1 : Infinity, across = [], ...rest } = options;
      if (typeof limit !== 'number' || limit < 1 || !(limit === Infinity || Number.isSafeInteger(limit)))
        throw new QueryError(`the limit of ${kind} is ${describe(limit)}: pass an integer from 1`);
      // A `where` that is undefined is refused, because it would widen the relation.
      const selection = selectionOf<Target>(layout, 'where' in options ? where : {}, rest);
      const query = ledByParents(selection.query);
      const hasRecords = kind === 'one' || kind === 'many';
      return {
        ...selection,
        query: hasRecords ? withoutVersions(query) : { ...query, uses: paths },
        ...joinedFields(kind, on),
        name: layout.name,
        kind,
        target,
        paths,
        limit,
        across: fieldsOf(across, 'across'),
        // A sort by relevance is empty if the search has no words.
        isSingle: kind === 'one' && Object.keys(rest['sort'] ?? {}).length === 0,
      };
    });
    this[CALL] = () => relation;
  }

  toJSON(): never {
    throw new QueryError('JSON cannot express a relation');
  }
}

/** Checks and encodes the arguments of `find(condition, options)`, with `has` and `include`. */
export function selectionOf<Target>(layout: Layout, where: unknown, options: unknown = {}): Selection<Target> {
  if (isPlain(options) && 'unchecked' in options) {
    const { unchecked = [], ...rest } = options;
    return {
      ...selectionOf<Target>(layout, where, rest),
      unchecked: naming(layout.name, () => fieldsOf(unchecked, 'unchecked')),
    };
  }
  if (isPlain(options) && 'select' in options && options['select'] === undefined)
    throw layout.error('invalid-argument', 'select is undefined: pass field names, or leave it out for whole records');
  const condition = naming(layout.name, () => conditionWithRelations(where));
  if (!isPlain(options) || !('include' in options))
    return sharingScan(withinLimits(layout, withoutRelations(queryWith(layout, condition, options))));
  const { include: given = {}, ...rest } = options;
  const include = naming(layout.name, () => relationsOf<Target>(given));
  const query = withSortRelations(layout, queryWith(layout, condition, rest), include);
  const tested = testsOf(wholeConditionOf(query)).map(({ field }) => field);
  checkStored(layout, include, [...tested, ...sortedPathsOf(query.sort)]);
  const needed = flatMapped(include, ({ parentFields }) => parentFields);
  return sharingScan(withinLimits(layout, { query: alsoSelecting(query, needed), select: query.select, include }));
}

/**
 * Refuses a path into the result of a relation, because a condition and a report see only stored records.
 * @throws {SynodError} `invalid-argument`
 */
export function checkStored(layout: Layout, include: readonly Relation[], paths: readonly string[]): void {
  for (const path of paths) {
    const name = relationNamedBy(include, path)?.name;
    if (name === undefined) continue;
    throw layout.error(
      'invalid-argument',
      `${JSON.stringify(path)} names the relation ${JSON.stringify(name)}, but a condition or a report sees only stored fields: ` +
        'filter with has, or copy the value into the record; if you mean a stored field, give the relation another name',
      { field: path },
    );
  }
}

export function withoutRelations(query: Query): Selection<never> {
  return { query, select: query.select, include: [] };
}

/** Returns the included relations of all levels, each before its own. */
export function allRelations<Target>({ include }: Pick<Selection<Target>, 'include'>): Relation<Target>[] {
  return flatMapped(include, (relation) => [relation, ...allRelations(relation)]);
}

/** Returns the relations that a query reads directly: for its result, its condition and its order. */
export function relationsReadBy<Target>({ include, query }: Selection<Target>): Relation<Target>[] {
  return [...include, ...(decidingRelations(query) as Relation<Target>[])];
}

function conditionWithRelations(where: unknown): DividedCondition<Relation> {
  const condition = dividedCondition(where, hasTestOf);
  const leading = hasTestsOf(condition.related).filter(({ lead }) => lead === 'related');
  if (leading.length > 1 || leading.some((test) => !condition.related.includes(test) || !canLead(test)))
    throw new QueryError(
      'the related records can lead only in one has, which stands neither under not nor in anyOf, and joins on no two paths into one object',
    );
  return condition;
}

function hasTestOf([call, options = {}, ...surplus]: readonly unknown[]): Pick<
  HasTest<Relation>,
  'relation' | 'lead'
> & { readonly hasEmptySearch: boolean } {
  const given = relationIn(call);
  if (given?.kind !== 'one' && given?.kind !== 'many')
    throw new QueryError("has takes one or many, as in has(one(users, { id: 'authorId' }, { where }))");
  const { lead, ...others } = isPlain(options) ? options : { lead: null };
  if (
    (lead !== undefined && lead !== 'parent' && lead !== 'related') ||
    Object.keys(others).length + surplus.length > 0
  )
    throw new QueryError(
      "has has one option, lead, which is 'parent' or 'related'; pass a condition as where of the relation",
    );
  const query = { ...given.query, sort: [], select: undefined, shown: undefined, uses: [] };
  return {
    relation: { ...given, query, kind: 'countOf', select: undefined, include: [], limit: 1 },
    lead,
    hasEmptySearch: query.hasEmptySearch === true,
  };
}

/** The query of a relation runs for each parent, and would read all related records of its own `has` each time. */
function ledByParents(query: Query): Query {
  const related = query.related?.map((part) => (part.kind === 'has' ? { ...part, lead: part.lead ?? 'parent' } : part));
  return related === undefined ? query : { ...query, related };
}

function relationIn<Target>(call: unknown): Relation<Target> | undefined {
  const isCall = !isPlain(call) && typeof (call as Partial<RelationCall<Target>> | undefined)?.[CALL] === 'function';
  return isCall ? (call as RelationCall<Target>)[CALL]() : undefined;
}

function relationsOf<Target>(given: unknown): Relation<Target>[] {
  const example = "as in { author: one(users, { id: 'authorId' }) }";
  if (!isPlain(given)) throw new QueryError(`include is ${describe(given)}: pass an object, ${example}`);
  return Object.entries(given).map(([name, call]) => {
    checkFieldName(name, 'include');
    if (name === '__proto__' || name.includes('.'))
      throw new QueryError(`include names ${JSON.stringify(name)}: it takes only fields at the top of a record`);
    const relation = relationIn<Target>(call);
    if (relation === undefined)
      throw new QueryError(`include needs one, many, countOf or a total for ${JSON.stringify(name)}, ${example}`);
    return { ...relation, name };
  });
}

/** Passes the option `scan` on to all relations. So the advice of an error holds, whichever collection has met the limit. */
function sharingScan<S extends Selection>(selection: S): S {
  const { query, include } = selection;
  if (!query.scan || relationsReadBy(selection).length === 0) return selection;
  const scanning = (relation: Relation): Relation =>
    sharingScan({ ...relation, query: { ...relation.query, scan: true } });
  const within = (part: RelatedCondition<Relation>): RelatedCondition<Relation> => {
    if ('parts' in part) return { ...part, parts: part.parts.map(within) };
    return part.kind === 'has' ? { ...part, relation: scanning(part.relation) } : part;
  };
  const own = { ...query, related: query.related?.map(within), sortRelations: query.sortRelations?.map(scanning) };
  return { ...selection, query: own, include: include.map(scanning) };
}

function withinLimits<Target>(layout: Layout, selection: Selection<Target>): Selection<Target> {
  if (selection.include.length === 0 && selection.query.related === undefined) return selection;
  const { count, levels } = sizeOf(selection);
  if (count > INCLUDE_MAX.relations)
    throw layout.error(
      'invalid-argument',
      `the query has over ${INCLUDE_MAX.relations} relations, counted on all levels`,
    );
  if (levels > INCLUDE_MAX.levels)
    throw layout.error('invalid-argument', `the relations have over ${INCLUDE_MAX.levels} levels`);
  return selection;
}

function sizeOf({ include, query }: Selection): { readonly count: number; readonly levels: number } {
  const sizes = [...include, ...hasTestsOf(query.related ?? []).map(({ relation }) => relation)].map(sizeOf);
  return {
    count: sizes.reduce((sum, { count }) => sum + 1 + count, 0),
    levels: sizes.reduce((most, { levels }) => Math.max(most, 1 + levels), 0),
  };
}

function measuredField(kind: Relation['kind'], field: unknown): string {
  if (typeof field !== 'string')
    throw new QueryError(`${kind} needs the name of a field, as in ${kind}(orders, { customerId: 'id' }, 'cents')`);
  checkFieldName(field, kind);
  return field;
}

function joinedFields(kind: Relation['kind'], on: unknown): Pick<Relation, 'fields' | 'parentFields'> {
  const pairs = isPlain(on) ? Object.entries(on) : [];
  if (pairs.length === 0 || pairs.length > INCLUDE_MAX.fields || pairs.some(([, name]) => typeof name !== 'string'))
    throw new QueryError(
      `${kind} needs 1 to ${INCLUDE_MAX.fields} fields, each with the name of the parent's field, as in { postId: 'id' }; ` +
        'pass other conditions as where',
    );
  for (const name of pairs.flat()) checkFieldName(name, kind);
  return { fields: pairs.map(([field]) => field), parentFields: pairs.map(([, name]) => name as string) };
}
