// Most parents have few related records, so the start of a walk costs more than its entries. If each entry is a match, one pass over the
// ranges of all parents counts them. A parent that the pass does not finish gets a walk.
import { listsUnclearRecords } from '../index-paths';
import { isFirstEntry, type Layout } from '../layout';
import { hasFilter, type Plan } from '../plans/planner';
import { headOf } from '../plans/positions';
import { rangesOf, type Source } from '../plans/source';
import type { StepView } from '../step-view';
import { type Packed, splitTuple } from '../tuple';
import { MergedEntries } from './merged-entries';

/** Number of entries that cost as much as the start of a walk. */
const ENTRIES_PER_PARENT = 32;
const BATCH_ENTRIES = 1_000;

/**
 * Returns the number of matches for some values of a field, and the number of entries that it has read.
 * @param plan plan for all values of `field`
 */
export async function countByValue(
  view: StepView,
  layout: Layout,
  plan: Plan,
  field: string,
): Promise<{ readonly counts: ReadonlyMap<Packed, number>; readonly examined: number }> {
  const source = plan.sources[0] as Source;
  const at = source.columns.slice(0, source.depth).findIndex((column) => column.field === field);
  const column = source.columns[at];
  if (column === undefined || plan.sources.length > 1 || !listsOnlyMatches(source, at))
    return { counts: new Map(), examined: 0 };
  const counts = new Map(rangesOf(column).map(({ start }) => [start, 0]));
  const entries = new MergedEntries(view, layout, plan, { reverse: false, after: undefined }, 'keys');
  const entriesMax = ENTRIES_PER_PARENT * counts.size;
  const start = headOf(source).length;
  let examined = 0;
  let last: Packed = '';
  while (!entries.hasEnded && examined < entriesMax) {
    for (const { row } of await entries.take(Math.min(BATCH_ENTRIES, entriesMax - examined))) {
      last = splitTuple(layout.placeOf(row.key), start, at + 1)[at] as Packed;
      const count = counts.get(last);
      // A record with an array has several entries, and only a walk knows at which of them it counts.
      if (source.index !== undefined && !isFirstEntry(row)) counts.delete(last);
      else if (count !== undefined) counts.set(last, count + 1);
      examined++;
    }
  }
  if (!entries.hasEnded) for (const value of counts.keys()) if (value >= last) counts.delete(value);
  return { counts, examined };
}

/** Reports whether each row in the ranges is a match, and the rows ascend by one column, which alone tells the ranges apart. */
function listsOnlyMatches(source: Source, at: number): boolean {
  const { index, search, columns, depth, isUnique } = source;
  const narrowing = columns.slice(0, depth);
  if (hasFilter(source) || search !== undefined || isUnique || listsUnclearRecords(index)) return false;
  if (columns.some(({ isDescending, ignoreCase }) => isDescending === true || ignoreCase)) return false;
  return narrowing.every((column, number) => number === at || rangesOf(column).length === 1);
}
