import {
  decidingRelations,
  type Fields,
  isUnclear,
  type JoinedRow,
  type Link,
  linkCondition,
  LinkLookup,
  matches,
  type Relation,
  relationsReadBy,
  type Selection,
  topNamesOf,
  unionOf,
} from '@synod/records';
import { isSame } from '../../schema/paths';
import { contextOf, type Target } from '../relations/target';
import type { Dependency } from './dependency';
import type { Transition } from './transitions';

/** Returns a dependency for each relation of a result, in the order of `relationsReadBy`, and each before those of its own relations. */
export function relatedDependencies(
  { include, query }: Selection<Target>,
  parents: readonly JoinedRow[],
): Dependency[] {
  const included = include.flatMap((relation, at) => {
    const found = [...new Set(parents.flatMap(({ related }) => related[at] ?? []))];
    const rows = found.flatMap((each) => each.rows);
    return [
      dependencyOf(
        relation,
        found.map(({ link }) => link),
        rows,
      ),
      ...relatedDependencies(relation, rows),
    ];
  });
  return [...included, ...(decidingRelations(query) as Relation<Target>[]).flatMap(decidingDependencies)];
}

/** Reports whether the old form of a record can tell that its change concerns an included relation. */
export function needsOldRecords({ kind }: Relation): boolean {
  return kind !== 'one' && kind !== 'many';
}

/** A relation that chooses or orders the parents also concerns those outside the result, so any record that meets its `where` may matter. */
function decidingDependencies(relation: Relation<Target>): Dependency[] {
  const { kind, query, fields } = relation;
  const { condition } = query;
  const isMatch = (record: Fields | undefined): record is Fields => record !== undefined && matches(condition, record);
  // Two paths into one array must meet in one element, so their values alone do not tell the link.
  const joining = fields.flatMap(topNamesOf);
  const affects = ({ before, after }: Transition): boolean => {
    if ([before, after].some((record) => record !== undefined && isUnclear(condition, record))) return true;
    if (!isMatch(before) || !isMatch(after)) return isMatch(before) || isMatch(after);
    return (
      kind !== 'countOf' || query.related !== undefined || joining.some((name) => !isSame(before[name], after[name]))
    );
  };
  const own: Dependency = { condition, places: [], absorb: (transitions) => !transitions.some(affects) };
  return [own, ...relationsReadBy(relation).flatMap(decidingDependencies)];
}

function dependencyOf(relation: Relation<Target>, links: readonly Link[], rows: readonly JoinedRow[]): Dependency {
  const { layout } = contextOf(relation.target);
  const condition = linkCondition(relation, unionOf(relation, links));
  const places = new Set(rows.map(({ row }) => layout.placeOf(row.key)));
  const lookup = new LinkLookup(relation.fields, links);
  const parentsOf = (record: Fields | undefined): string =>
    record !== undefined && matches(condition, record) ? lookup.find(record).join() : '';
  const affects = ({ place, before, after }: Transition): boolean => {
    // The next read refuses such a record. An error here would end the loops of other queries too.
    if ([before, after].some((record) => record !== undefined && isUnclear(condition, record))) return true;
    if (relation.kind === 'countOf' && relation.query.related === undefined)
      return parentsOf(before) !== parentsOf(after);
    if (needsOldRecords(relation) && parentsOf(before) !== '') return true;
    return places.has(place) || parentsOf(after) !== '';
  };
  return { condition, places, absorb: (transitions) => !transitions.some(affects) };
}
