import type { Row } from '@synod/messages';
import {
  conditionText,
  countMatches,
  doubtAbout,
  type Fields,
  type FoundPage,
  Inclusion,
  isUnclear,
  joinedRecord,
  type JoinedRow,
  jsonOf,
  matches,
  type PageRequest,
  type Place,
  type Plan,
  positionIn,
  type QueryScope,
  readPage,
  relatedText,
  type Relation,
  relationsReadBy,
  type Selection,
  sortedPathsOf,
  sortsByRelation,
} from '@synod/records';
import { isSame } from '../../schema/paths';
import { contextOf, relationsIn, type Target } from '../relations/target';
import type { Dependency } from './dependency';
import { relatedDependencies } from './related';
import type { Transition } from './transitions';

/** Kind of result that a live query follows, with its options. */
export interface Question<V> {
  /** Text that is the same for equal questions. */
  readonly name: string;
  readonly needsOldRecords: boolean;
  read(scope: QueryScope, plan: Plan): Promise<Result<V>>;
  isSame(a: V, b: V): boolean;
}

/** Result of one read. */
export interface Result<V> extends Dependency {
  readonly value: V;
  /** Dependencies on the collection of each relation; see `relatedDependencies`. */
  readonly related?: readonly Dependency[];
}

export interface JoinedPage extends FoundPage {
  readonly joined: readonly JoinedRow[];
}

export function pageQuestion(
  selection: Selection<Target>,
  request: PageRequest,
  readJoined = readWholePage,
): Question<JoinedPage> {
  // With relations, rows may differ in a joining field that the application has not selected.
  const isSameRow = (a: JoinedRow, b: JoinedRow): boolean =>
    selection.include.length === 0
      ? isSameRecord(a.row, b.row)
      : a === b || isSame(joinedRecord(selection, a), joinedRecord(selection, b));
  // A page does not know the records that it has skipped. Only the old form of a record shows that it was one of them.
  const skips = (request.skip ?? 0) > 0;
  return {
    name: `page ${JSON.stringify([request, selection.select, relationsIdentityOf(selection)])}`,
    needsOldRecords: skips,
    async read(scope, plan) {
      const page = await readJoined({ ...scope, relations: relationsIn(scope.view) }, plan, selection, request);
      return {
        ...pageDependency(scope, page),
        value: page,
        related: relatedDependencies(selection, page.joined),
      };
    },
    isSame: (a, b) =>
      a.cursor === b.cursor &&
      a.previous === b.previous &&
      a.joined.length === b.joined.length &&
      a.joined.every((row, at) => isSameRow(row, b.joined[at] as JoinedRow)),
  };
}

async function readWholePage(
  scope: QueryScope,
  plan: Plan,
  selection: Selection<Target>,
  request: PageRequest,
): Promise<JoinedPage> {
  const page = await readPage(scope, plan, request);
  return { ...page, joined: await new Inclusion(scope.layout, relationsIn(scope.view)).join(selection, page.rows) };
}

/** Returns a value whose JSON is the same for queries with equal relations. */
function relationsIdentityOf(selection: Selection<Target>): unknown {
  const { include, query } = selection;
  return [include.length, relatedText(query, conditionText), relationsReadBy(selection).map(identityOf)];
}

function identityOf(relation: Relation<Target>): unknown {
  const { target, query } = relation;
  const { layout, declared } = contextOf(target);
  const own = { ...query, condition: conditionText(query.condition), related: undefined, sortRelations: undefined };
  return [
    layout.name,
    declared.key,
    { ...relation, target: undefined, query: own, include: undefined },
    relationsIdentityOf(relation),
  ];
}

export function countQuestion(selection: Selection<Target>, limit: number): Question<number> {
  return {
    name: `count ${limit} ${JSON.stringify(relationsIdentityOf(selection))}`,
    needsOldRecords: true,
    async read(scope, plan) {
      const count = await countMatches({ ...scope, relations: relationsIn(scope.view) }, plan, limit);
      return countResult(plan, count, limit, relatedDependencies(selection, []));
    },
    isSame: (a, b) => a === b,
  };
}

function pageDependency({ layout }: QueryScope, page: FoundPage): Dependency {
  const { plan, rows, beyond } = page;
  const [low, high] = page.window;
  // The match beyond the page decides whether the page has a cursor.
  const places = new Set([...rows, ...(beyond ? [beyond.row] : [])].map(({ key }) => layout.placeOf(key)));
  const isInWindow = (place: Place, record: Fields | undefined): boolean => {
    if (record === undefined) return false;
    // The next read refuses such a record. An error here would end the loops of other queries too.
    if (isUnclear(plan.query.condition, record)) return true;
    const position = positionIn(plan, place, record);
    if (position === undefined) return false;
    if (sortsByRelation(plan.query) || sortedPathsOf(plan.order).some((path) => doubtAbout(record, path) !== undefined))
      return true;
    return (low === undefined || position > low) && (high === undefined || position < high);
  };
  const affects = ({ place, before, after }: Transition): boolean =>
    places.has(place) || isInWindow(place, after) || isInWindow(place, before);
  return { condition: plan.query.condition, places, absorb: (transitions) => !transitions.some(affects) };
}

function countResult(
  { query: { condition } }: Plan,
  counted: number,
  limit: number,
  related: readonly Dependency[],
): Result<number> {
  const weightOf = (record: Fields | undefined): number => Number(record !== undefined && matches(condition, record));
  const isRefused = (record: Fields | undefined): boolean => record !== undefined && isUnclear(condition, record);
  const isLowerBound = counted >= limit;
  let count = counted;
  return {
    get value() {
      return Math.min(count, limit);
    },
    condition,
    places: [],
    related,
    absorb(transitions) {
      if (transitions.some(({ before, after }) => isRefused(before) || isRefused(after))) return false;
      // A record does not show whether it has related records.
      if (related.length > 0) return transitions.every(({ before, after }) => weightOf(before) + weightOf(after) === 0);
      const next = transitions.reduce((sum, { before, after }) => sum + weightOf(after) - weightOf(before), count);
      if (isLowerBound && next < limit) return false;
      count = next;
      return true;
    },
  };
}

/** The row of an expiring record also lists its index entries, which no reader sees. */
function isSameRecord(a: Row, b: Row): boolean {
  return a === b || a.value.equals(b.value) || jsonOf(a) === jsonOf(b);
}
