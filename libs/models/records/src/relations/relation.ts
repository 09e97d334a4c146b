// A relation is an ordinary query of another collection, to whose condition each parent adds its own values. The files of `include`:
//   relations/relation     checks the arguments
//   relations/links        groups the parents by their values
//   relations/single-match checks that `one` has at most one match
//   relations/shared-scope checks that no tenant is forgotten
//   inclusion/inclusion    goes through the relations level by level, and enforces the limits of a result
//   inclusion/read-links   reads one relation for all parents
//   queries/link-steps     runs the first steps of many parents in one request
import { testsOf } from '../conditions/condition';
import { checkFieldName } from '../conditions/operators';
import { describe, naming, QueryError } from '../field-error';
import { flatMapped } from '../flat-mapped';
import type { Layout } from '../layout';
import { fieldsOf, LISTED_FIELDS_MAX, type Query, queryOf, withoutVersions } from '../plans/query';
import { isPlain } from '../record-json';

/** Largest `include`. Relations count on all levels. A record that several parents include counts for each. */
export const INCLUDE_MAX = { relations: 16, levels: 4, fields: 8, records: 100_000, bytes: 64 << 20 } as const;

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

/** Checked arguments of `one`, `many` or `countOf`. */
export interface Relation<Target = unknown> extends Selection<Target> {
  /** Field of the parent that gets the result. */
  readonly name: string;
  readonly kind: 'one' | 'many' | 'countOf';
  readonly target: Target;
  /** Fields of a related record, and the fields of the parent that they must equal. */
  readonly fields: readonly string[];
  readonly parentFields: readonly string[];
  /** Leading fields of both keys on which the relation does not join, on purpose. */
  readonly across: readonly string[];
  /** Number of matches for each parent at which the reading stops. */
  readonly limit: number;
}

const OPTIONS: Readonly<Record<Relation['kind'], readonly string[]>> = {
  one: ['where', 'sort', 'select', 'include', 'scan', 'index', 'unchecked', 'across'],
  many: ['where', 'sort', 'limit', 'select', 'include', 'scan', 'index', 'unchecked', 'across'],
  countOf: ['where', 'limit', 'scan', 'index', 'unchecked', 'across'],
};
const CALL = 'synod.relation';

/** Result of `one`, `many` or `countOf`. It holds a function, so no parser of a request's body can make one. */
export class RelationCall<Target> {
  readonly [CALL]: () => Omit<Relation<Target>, 'name'>;

  /** @throws {SynodError} `invalid-argument` */
  constructor(kind: Relation['kind'], layout: Layout, target: Target, on: unknown, options: unknown = {}) {
    const relation = naming(layout.name, () => {
      if (!isPlain(options)) throw new QueryError(`the options of ${kind} are ${describe(options)}: pass an object`);
      const other = Object.keys(options).find((name) => !OPTIONS[kind].includes(name));
      if (other !== undefined)
        throw new QueryError(`${kind} has no option ${JSON.stringify(other)}: it takes ${OPTIONS[kind].join(', ')}`);
      const { where, limit = kind === 'one' ? 1 : Infinity, across = [], ...rest } = options;
      if (typeof limit !== 'number' || limit < 1 || !(limit === Infinity || Number.isSafeInteger(limit)))
        throw new QueryError(`the limit of ${kind} is ${describe(limit)}: pass an integer from 1`);
      // A `where` that is undefined is refused, because it would widen the relation.
      const selection = selectionOf<Target>(layout, 'where' in options ? where : {}, rest);
      const query = withoutVersions(kind === 'countOf' ? { ...selection.query, uses: [] } : selection.query);
      return {
        ...selection,
        query,
        ...joinedFields(kind, on),
        kind,
        target,
        limit,
        across: fieldsOf(across, 'across'),
      };
    });
    this[CALL] = () => relation;
  }

  toJSON(): never {
    throw new QueryError('JSON cannot express a relation');
  }
}

/** Checks and encodes the arguments of `find(condition, options)`, with `include`. */
export function selectionOf<Target>(layout: Layout, where: unknown, options: unknown): Selection<Target> {
  if (isPlain(options) && 'unchecked' in options) {
    const { unchecked = [], ...rest } = options;
    return {
      ...selectionOf<Target>(layout, where, rest),
      unchecked: naming(layout.name, () => fieldsOf(unchecked, 'unchecked')),
    };
  }
  if (isPlain(options) && 'select' in options && options['select'] === undefined)
    throw layout.error('invalid-argument', 'select is undefined: pass field names, or leave it out for whole records');
  if (!isPlain(options) || !('include' in options)) return withoutRelations(queryOf(layout, where, options));
  const { include: given = {}, ...rest } = options;
  const query = queryOf(layout, where, rest);
  const include = naming(layout.name, () => relationsOf<Target>(given));
  checkStored(
    layout,
    include,
    [...testsOf(query.condition), ...query.sort].map(({ field }) => field),
  );
  const needed = flatMapped(include, ({ parentFields }) => parentFields);
  return { query: alsoSelecting(query, needed), select: query.select, include };
}

/**
 * Refuses a path into the result of a relation, because a query sees only stored records. A relation may replace the field that it joins by.
 * @throws {SynodError} `invalid-argument`
 */
export function checkStored(layout: Layout, include: readonly Relation[], paths: readonly string[]): void {
  const joining = flatMapped(include, ({ parentFields }) => parentFields);
  for (const path of paths) {
    const name = include.find((each) => path === each.name || path.startsWith(`${each.name}.`))?.name;
    if (name === undefined || joining.some((field) => field === path || field.startsWith(`${name}.`))) continue;
    throw layout.error(
      'invalid-argument',
      `${JSON.stringify(path)} names the relation ${JSON.stringify(name)}, but a condition, a sort or a total sees only stored fields: ` +
        'query from the other side, or copy the value into the record; if you mean a stored field, give the relation another name',
      { field: path },
    );
  }
}

export function withoutRelations(query: Query): Selection<never> {
  return { query, select: query.select, include: [] };
}

/** Returns the relations of all levels, each before its own. */
export function allRelations<Target>({ include }: Pick<Selection<Target>, 'include'>): Relation<Target>[] {
  return flatMapped(include, (relation) => [relation, ...allRelations(relation)]);
}

/** Returns a query whose records also have some further paths. */
export function alsoSelecting(query: Query, paths: readonly string[]): Query {
  if (query.select === undefined) return query;
  const select = [...new Set([...query.select, ...paths])];
  // A path with a dot may be the name of a field, which `select` cannot express.
  const fits = select.length <= LISTED_FIELDS_MAX && !paths.some((path) => path.includes('.'));
  return {
    ...query,
    select: fits ? select : undefined,
    uses: fits && query.uses ? select : undefined,
    shown: query.shown ?? query.select,
  };
}

function relationsOf<Target>(given: unknown): Relation<Target>[] {
  const example = "as in { author: one(users, { id: 'authorId' }) }";
  if (!isPlain(given)) throw new QueryError(`include is ${describe(given)}: pass an object, ${example}`);
  const include = Object.entries(given).map(([name, call]) => {
    checkFieldName(name, 'include');
    if (name === '__proto__' || name.includes('.'))
      throw new QueryError(`include names ${JSON.stringify(name)}: it takes only fields at the top of a record`);
    if (isPlain(call) || typeof (call as Partial<RelationCall<Target>> | undefined)?.[CALL] !== 'function')
      throw new QueryError(`include needs one, many or countOf for ${JSON.stringify(name)}, ${example}`);
    return { ...(call as RelationCall<Target>)[CALL](), name };
  });
  if (allRelations({ include }).length > INCLUDE_MAX.relations)
    throw new QueryError(`include has over ${INCLUDE_MAX.relations} relations, counted on all levels`);
  if (levelsOf(include) > INCLUDE_MAX.levels) throw new QueryError(`include has over ${INCLUDE_MAX.levels} levels`);
  return include;
}

function levelsOf(include: readonly Relation[]): number {
  return Math.max(0, ...include.map((relation) => 1 + levelsOf(relation.include)));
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
