import { type Condition, conjunctsOf, testsOf } from '../conditions/condition';
import type { ComparedField } from '../conditions/field-values';
import { implies, type Restriction, restrictionOf } from '../conditions/implication';
import { liesWithin, type Range } from '../conditions/ranges';
import { FREE_PATHS, weightOf } from '../conditions/record-work';
import { isCompound } from '../conditions/unclear-paths';
import { hasDescendingKeys, type Index, orderIn, whereOf } from '../definition';
import type { Direction } from '../direction';
import { isComputed, sortedPathsOf, type SortField } from '../ordering';
import { copiesHave } from '../stored-fields';
import { NULL, type Packed } from '../tuple';
import type { Query } from './query';
import { type Search, searchOf } from './search';

/** Field by which rows or results sort. If it is an array, its lowest element within the restriction stands for the record. */
export interface Column extends ComparedField, Direction {
  readonly restriction: Restriction | undefined;
}

export type OrderColumn = Column & SortField;

/** Way to read the records that match a condition from one index. */
export interface Source extends Presorting {
  /** Undefined if the rows are the records themselves. */
  readonly index: Index | undefined;
  readonly condition: Condition;
  /** Present if the index has words. */
  readonly search: Search | undefined;
  /** Fields of the index, its terms if it has words, and then the fields of the key. */
  readonly columns: readonly Column[];
  /** Number of leading columns that narrow the ranges. All but the last have only points. */
  readonly depth: number;
  readonly rangeCount: number;
  /** Whether each range holds at most one row. */
  readonly isUnique: boolean;
  /** Part of the condition that the ranges leave open. */
  readonly filter: Condition;
  /** Share of the query that the copies in the entries answer: the test of a record, or also its position and its result. */
  readonly covers: 'nothing' | 'condition' | 'call';
}

/** Share of a query's order that an index provides. */
interface Presorting {
  /** Number of leading columns for each of whose values the index is read as a run of its own. The runs are merged. */
  readonly splitDepth: number;
  /** For each leading field of the order that a run follows: the number of its column, or its only possible value. */
  readonly presorted: readonly (number | Packed)[];
  /** Whether the order needs the index from its end. */
  readonly isDescending: boolean;
}

export interface SourceNeeds {
  readonly key: readonly string[];
  readonly order: readonly OrderColumn[];
  /** Number of sources that share the limits of a plan. */
  readonly sourceCount: number;
  /** Condition of the whole query. */
  readonly whole: Condition;
  readonly uses: Query['uses'];
  /** Number of runs that the plan may merge. */
  readonly runsMax: number;
}

/** Number of ranges of a plan above which a further field is filtered instead. */
export const RANGES_MAX = 10_000;
/** Number of runs that a node merges in one step. It is part of the protocol, because the node derives the runs from the client's choice. */
export const STEP_RUNS_MAX = 1_000;

/** Returns undefined if the index may lack a matching record. A word index needs a search, and values for all its leading fields. */
export function sourceOf(index: Index | undefined, condition: Condition, needs: SourceNeeds): Source | undefined {
  const search = index?.words && searchOf(index.words, condition);
  if (!implies(condition, whereOf(index)) || (index?.words !== undefined && search === undefined)) return undefined;
  const ownCount = index?.fields.length ?? 0;
  const columns = [...(index?.fields ?? []), ...needs.key].map((field, at): Column => {
    const { isDescending, ignoreCase, nullsHigh } =
      index !== undefined && at < ownCount
        ? orderIn(index, field)
        : { isDescending: hasDescendingKeys(index), ignoreCase: false, nullsHigh: false };
    return { field, isDescending, ignoreCase, nullsHigh, restriction: restrictionOf(condition, { field, ignoreCase }) };
  });
  if (search !== undefined) columns.splice(ownCount, 0, search.column);
  // The entries of a unique index lack the key.
  const placed = index?.unique === true ? columns.slice(0, ownCount) : columns;
  const used = narrowingColumns(placed, rangesMaxOf(condition, needs));
  if (search !== undefined && used.length <= ownCount) return undefined;
  const isOpen = (part: Condition): boolean =>
    search?.settled.includes(part) !== true &&
    !used.some(({ restriction }) => restriction?.settles === part) &&
    (index?.where === undefined || !implies(whereOf(index), part));
  const points = used.filter(hasPoints);
  const filter: Condition = { kind: 'all', parts: conjunctsOf(condition).filter(isOpen) };
  return {
    index,
    condition,
    search,
    columns,
    depth: used.length,
    rangeCount: used.reduce((count, column) => count * rangesOf(column).length, 1),
    isUnique:
      index?.unique !== false &&
      points.length === placed.length &&
      points.every((column) => rangesOf(column)[0]?.start !== NULL),
    filter,
    covers: index?.stores === undefined ? 'nothing' : coverageOf(index, filter, needs),
    ...bestPresorting(columns, points, needs),
  };
}

function coverageOf(index: Index, filter: Condition, needs: SourceNeeds): Source['covers'] {
  const { key, order, uses, whole, sourceCount } = needs;
  const tested = testsOf(whole).map(({ field }) => field);
  // A union, an unclear path and the limit on work test the whole condition, also the part that a partial index has settled.
  const testsOnlyFilter = sourceCount === 1 && !tested.some(isCompound) && weightOf(tested) <= FREE_PATHS;
  if (!copiesHave(index, key, testsOnlyFilter ? testsOf(filter).map(({ field }) => field) : tested)) return 'nothing';
  return uses && copiesHave(index, key, [...uses, ...sortedPathsOf(order)]) ? 'call' : 'condition';
}

/** Returns the columns before those of the key. */
export function ownColumnsOf({ index, search, columns }: Source): Column[] {
  return columns.slice(0, (index?.fields.length ?? 0) + Number(search !== undefined));
}

/** Returns the number of runs that a source merges. Each costs a read for every page. */
export function runCountOf({ columns, splitDepth }: Source): number {
  return columns.slice(0, splitDepth).reduce((count, column) => count * rangesOf(column).length, 1);
}

export function hasPoints({ restriction }: Column): boolean {
  return restriction?.kind === 'points';
}

export function rangesOf({ restriction }: Column): readonly Range[] {
  return restriction?.ranges ?? [];
}

/** Returns the value of a column that can have only one. */
export function onlyValueOf(column: Column): Packed | undefined {
  return hasPoints(column) && rangesOf(column).length === 1 ? rangesOf(column)[0]?.start : undefined;
}

/** Returns the number of the first column that has the same values as a given one. An index often repeats a field of the key. */
export function firstLike(columns: readonly Column[], { field, ignoreCase }: ComparedField): number {
  return columns.findIndex((other) => other.field === field && other.ignoreCase === ignoreCase);
}

/** Each branch has an equal share of the ranges, and one more for each value that only this branch names. */
function rangesMaxOf(condition: Condition, { sourceCount, whole }: SourceNeeds): number {
  if (sourceCount === 1) return RANGES_MAX;
  const own = conjunctsOf(condition).filter((part) => !conjunctsOf(whole).includes(part));
  return own
    .flatMap(testsOf)
    .reduce((sum, test) => sum + ('ranges' in test ? test.ranges.length : 0), RANGES_MAX / sourceCount);
}

function narrowingColumns(columns: readonly Column[], rangesMax: number): Column[] {
  const used: Column[] = [];
  let count = 1;
  for (const column of columns) {
    count *= rangesOf(column).length;
    const isRepeated = firstLike(used, column) >= 0 && onlyValueOf(column) === undefined;
    if (column.restriction === undefined || count > rangesMax || isRepeated) break;
    used.push(column);
    if (!hasPoints(column)) break;
  }
  return used;
}

function bestPresorting(columns: readonly Column[], points: readonly Column[], needs: SourceNeeds): Presorting {
  let best = presortingOf(columns, 0, needs);
  let runCount = needs.sourceCount;
  for (const [at, column] of points.entries()) {
    runCount *= rangesOf(column).length;
    if (runCount > needs.runsMax || best.presorted.length === needs.order.length) break;
    const next = presortingOf(columns, at + 1, needs);
    if (next.presorted.length > best.presorted.length) best = next;
  }
  return best;
}

function presortingOf(columns: readonly Column[], splitDepth: number, { key, order }: SourceNeeds): Presorting {
  const presorted: (number | Packed)[] = [];
  let isDescending: boolean | undefined;
  let next = splitDepth;
  for (const wanted of order) {
    if (isComputed(wanted)) break;
    while (next < columns.length && firstLike(columns, columns[next] as Column) < next) next++;
    const at = firstLike(columns, wanted);
    const fits = at >= 0 && (key.includes(wanted.field) || picksSameElement(columns[at] as Column, wanted));
    const only = onlyValueOf(wanted);
    const isOpposite = wanted.isDescending !== columns[at]?.isDescending;
    const isNext = at === next && (key.includes(wanted.field) || wanted.nullsHigh === columns[at]?.nullsHigh);
    if (fits && at < splitDepth) presorted.push(at);
    else if (fits && isNext && (isDescending ??= isOpposite) === isOpposite) presorted.push(next++);
    else if (only !== undefined) presorted.push(only);
    else break;
  }
  return { splitDepth, presorted, isDescending: isDescending ?? false };
}

/** A branch of `anyOf` may restrict a field further than the whole condition does. It would list an array at another element. */
export function picksSameElement({ restriction: a }: Column, { restriction: b }: Column): boolean {
  if (a === undefined || b === undefined) return a === b;
  return liesWithin(a.ranges, b.ranges) && liesWithin(b.ranges, a.ranges);
}
