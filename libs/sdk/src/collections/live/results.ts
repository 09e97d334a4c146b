import type { Row } from '@synod/messages';
import {
  type Condition,
  countMatches,
  doubtAbout,
  type Fields,
  type FoundPage,
  isUnclear,
  jsonOf,
  matches,
  type PageRequest,
  type Place,
  type Plan,
  positionIn,
  type QueryScope,
  readPage,
} from '@synod/records';
import type { Transition } from './transitions';

/** Kind of result that a live query follows, with its options. */
export interface Question<V> {
  /** Text that is the same for equal questions. */
  readonly name: string;
  readonly needsOldRecords: boolean;
  read(scope: QueryScope, plan: Plan): Promise<Result<V>>;
  isSame(a: V, b: V): boolean;
}

/** Result of one read. Only a record that matches the condition, or lies at one of the places, can change it. */
export interface Result<V> {
  readonly value: V;
  /** Condition of the plan. For a query by name, it includes the `where` and the `ignoreCase` of the index. */
  readonly condition: Condition;
  readonly places: Iterable<Place>;
  /** Brings the value up to date with later commits. Returns false, and keeps the value, if that takes a new read. */
  absorb(transitions: readonly Transition[]): boolean;
}

export function pageQuestion(request: PageRequest): Question<FoundPage> {
  return {
    name: `page ${JSON.stringify(request)}`,
    needsOldRecords: false,
    read: async (scope, plan) => pageResult(scope, await readPage(scope, plan, request)),
    isSame: (a, b) =>
      a.cursor === b.cursor &&
      a.previous === b.previous &&
      a.rows.length === b.rows.length &&
      a.rows.every((row, at) => isSameRecord(row, b.rows[at] as Row)),
  };
}

export function countQuestion(limit: number): Question<number> {
  return {
    name: `count ${limit}`,
    needsOldRecords: true,
    read: async (scope, plan) => countResult(plan, await countMatches(scope, plan, limit), limit),
    isSame: (a, b) => a === b,
  };
}

function pageResult({ layout }: QueryScope, page: FoundPage): Result<FoundPage> {
  const { plan, rows, beyond } = page;
  const [low, high] = page.window;
  // The match beyond the page decides whether the page has a cursor.
  const places = new Set((beyond ? [...rows, beyond.row] : rows).map(({ key }) => layout.placeOf(key)));
  const affects = ({ place, after }: Transition): boolean => {
    if (places.has(place)) return true;
    if (after === undefined) return false;
    // The next read refuses such a record. An error here would end the loops of other queries too.
    if (isUnclear(plan.query.condition, after)) return true;
    const position = positionIn(plan, place, after);
    if (position === undefined) return false;
    if (plan.order.some(({ field }) => doubtAbout(after, field) !== undefined)) return true;
    return (low === undefined || position > low) && (high === undefined || position < high);
  };
  return { value: page, condition: plan.query.condition, places, absorb: (transitions) => !transitions.some(affects) };
}

function countResult({ query: { condition } }: Plan, counted: number, limit: number): Result<number> {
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
    absorb(transitions) {
      if (transitions.some(({ before, after }) => isRefused(before) || isRefused(after))) return false;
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
