// Old data. Up to release 0.5.0, a query could name an index and values for its fields. Its cursors and the progress of its bulk changes
// identify it by one range of that index, and not by a condition. The equal condition has the same range, and so continues both.
import { conditionText, conjunctsOf } from '../conditions/condition';
import { restrictionOf } from '../conditions/implication';
import { EVERY_VALUE } from '../conditions/ranges';
import { hasDirections, orderIn, whereOf } from '../definition';
import type { Place } from '../layout';
import { HIGHEST, NULL } from '../tuple';
import type { Plan } from './planner';
import { headOf } from './positions';

export interface StoredRange {
  readonly start: Place;
  readonly end: Place;
  /** Rows that the query would read without its bounds. A cursor is valid for all of them. */
  readonly scope: { readonly start: Place; readonly end: Place };
}

/** Returns undefined unless the plan reads all records of one range of one index, in the order of that index. */
export function storedRangeOf({ definition, query, sources, order }: Plan): StoredRange | undefined {
  const [source, other] = sources;
  if (source === undefined || other !== undefined || order.length > 0 || query.related !== undefined) return undefined;
  const { index } = source;
  if (hasDirections(index) || index?.words !== undefined) return undefined;
  const tests = [...conjunctsOf(query.condition)];
  for (const part of conjunctsOf(whereOf(index))) {
    const at = tests.findIndex((test) => conditionText(test) === conditionText(part));
    if (at >= 0) tests.splice(at, 1);
  }
  let base = headOf(source);
  let lowest = NULL;
  let bounds: readonly [Place, Place] | undefined;
  for (const field of index?.fields ?? definition.key) {
    const at = tests.findIndex((test) => 'ranges' in test && test.field === field);
    const test = tests[at];
    if (test === undefined || !('ranges' in test) || bounds !== undefined) break;
    const ignoreCase = index !== undefined && orderIn(index, field).ignoreCase;
    const restriction = restrictionOf(test, { field, ignoreCase });
    if (restriction?.settles !== test || test.ranges.length > 1) return undefined;
    tests.splice(at, 1);
    const { start, end } = test.ranges[0] ?? EVERY_VALUE;
    if (test.kind === 'values') {
      base += start;
      lowest = '';
    } else bounds = test.kind === 'bounds' ? [test.lower.at, test.upper.at] : [start, end];
  }
  if (tests.length > 0) return undefined;
  const [from, to] = bounds ?? [lowest, HIGHEST];
  return { start: base + from, end: base + to, scope: { start: base + lowest, end: base + HIGHEST } };
}
