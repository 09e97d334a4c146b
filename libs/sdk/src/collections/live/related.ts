import {
  type Fields,
  isUnclear,
  type JoinedRow,
  type Link,
  linkCondition,
  LinkLookup,
  matches,
  type Relation,
  type Selection,
  unionOf,
} from '@synod/records';
import { contextOf, type Target } from '../relations/target';
import type { Dependency } from './dependency';
import type { Transition } from './transitions';

/** Returns a dependency for each relation of a page, in the order of `allRelations`. */
export function relatedDependencies({ include }: Selection<Target>, parents: readonly JoinedRow[]): Dependency[] {
  return include.flatMap((relation, at) => {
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
    if (relation.kind === 'countOf') return parentsOf(before) !== parentsOf(after);
    return places.has(place) || parentsOf(after) !== '';
  };
  return { condition, places, absorb: (transitions) => !transitions.some(affects) };
}
