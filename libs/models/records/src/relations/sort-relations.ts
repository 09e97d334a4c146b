// A sort may name a count or a total of `include`, or a field of a `one`. The client reads these relations for every match, so it reads only
// what the sort needs. The page's own records then get their whole relations.
import { flatMapped } from '../flat-mapped';
import type { Layout } from '../layout';
import { alsoSelecting, type Query, type Relation } from '../plans/query';

/** Returns the relation into whose result a path leads. A relation may replace the field that it joins by; the path then means that field. */
export function relationNamedBy(include: readonly Relation[], path: string): Relation | undefined {
  const relation = include.find(({ name }) => path === name || path.startsWith(`${name}.`));
  const isJoining = (field: string): boolean => field === path || field.startsWith(`${relation?.name}.`);
  return relation === undefined || include.some(({ parentFields }) => parentFields.some(isJoining))
    ? undefined
    : relation;
}

/**
 * Marks the fields of a sort that name relations.
 * @throws {SynodError} `invalid-argument` for a path that does not lead to one value
 */
export function withSortRelations(layout: Layout, query: Query, include: readonly Relation[]): Query {
  for (const { field } of query.sort) checkOneMeaning(layout, include, field);
  const sort = query.sort.map((order) =>
    order.relevance === undefined && relationNamedBy(include, order.field) ? { ...order, isRelated: true } : order,
  );
  const paths = sort.flatMap(({ field, isRelated }) => (isRelated === true ? field : []));
  return paths.length === 0 ? query : { ...query, sort, sortRelations: narrowedTo(layout, include, paths, '') };
}

/** Refuses `author.name` if the relation `author` joins by `author.id`. The stored object and the related record may both have that field. */
function checkOneMeaning(layout: Layout, include: readonly Relation[], path: string): void {
  const relation = include.find(({ name }) => path.startsWith(`${name}.`));
  if (relation === undefined || relationNamedBy(include, path) !== undefined) return;
  if (include.some(({ parentFields }) => parentFields.includes(path))) return;
  throw layout.error(
    'invalid-argument',
    `the sort by ${JSON.stringify(path)} can mean the stored field or the relation ${JSON.stringify(relation.name)}: give the relation another name`,
    { field: path },
  );
}

/** Returns the kind of the relation whose own result a path names; undefined for a field of a related record. */
export function kindAt(relations: readonly Relation[], path: string): Relation['kind'] | undefined {
  const relation = relationNamedBy(relations, path);
  if (relation === undefined || relation.name === path) return relation?.kind;
  return kindAt(relation.include, path.slice(relation.name.length + 1));
}

/** @param above path of the relations' parent in the sort */
function narrowedTo(layout: Layout, include: readonly Relation[], paths: readonly string[], above: string): Relation[] {
  for (const path of paths) checkOneMeaning(layout, include, path);
  return include.flatMap((relation) => {
    const { name, kind, query } = relation;
    const own = paths.filter((path) => relationNamedBy(include, path) === relation);
    const unfit = own.find((path) => kind === 'many' || (kind === 'one') === (path === name));
    if (unfit !== undefined)
      throw layout.error(
        'invalid-argument',
        `cannot sort by ${JSON.stringify(above + unfit)}: name countOf, sumOf, minOf or maxOf, or a field of one, as in "author.name"`,
        { field: above + unfit },
      );
    if (own.length === 0 || kind !== 'one') return own.length === 0 ? [] : relation;
    const rests = own.map((path) => path.slice(name.length + 1));
    const inner = narrowedTo(layout, relation.include, rests, `${above}${name}.`);
    const stored = rests.filter((rest) => relationNamedBy(relation.include, rest) === undefined);
    const needed = [...stored, ...flatMapped(inner, ({ parentFields }) => parentFields)];
    const narrow = alsoSelecting({ ...query, select: [], uses: [] }, needed);
    return { ...relation, query: narrow, select: undefined, include: inner, paths: stored };
  });
}
