import { naming } from '../field-error';
import type { Plan } from '../plans/planner';
import { Execution, type QueryScope, WASTE } from './execution';
import type { RowView } from '../row-view';
import type { Aggregation, Total } from '../totals/aggregation';
import { Totals } from '../totals/totals';

export const GROUPS_BYTES_MAX = 256 << 20;

/**
 * Returns the totals of the matches. The plan must have no `sort`.
 * @param admit called with the size of the totals after each step; it may throw
 */
export async function totalsOf(
  scope: QueryScope,
  plan: Plan,
  aggregation: Aggregation,
  admit?: (groupCount: number, bytes: number) => void,
): Promise<Total[]> {
  const { layout } = scope;
  const execution = new Execution(scope, plan, { output: aggregation, reverse: false });
  const totals = new Totals(aggregation, plan.query.scan ? Infinity : GROUPS_BYTES_MAX);
  while (execution.goesOn()) {
    const { subtotals } = await execution.step(Number.MAX_SAFE_INTEGER);
    if (scope.view.delegate !== undefined && !totals.hasSameCalendar(subtotals)) {
      const cause = 'a storage node has a version of Node with other rules for the time zone';
      scope.warn?.('totals-in-client', `${cause}, so this process adds up the records itself, which is slower`);
      // The node has checked the guess.
      return totalsOf({ ...scope, view: withoutNodes(scope.view), guess: undefined }, plan, aggregation, admit);
    }
    naming(layout.name, () => subtotals.forEach((subtotal) => totals.merge(subtotal)));
    admit?.(totals.size, totals.bytes);
    if (totals.size > WASTE.max && !plan.query.scan)
      throw layout.error(
        'failed-precondition',
        `the totals have over ${WASTE.max} groups; pass { scan: true } to find, or run a job`,
        { reason: 'scan-needed' },
      );
  }
  return naming(layout.name, () => totals.result());
}

/** Returns the same snapshot as a view whose steps run in this process. */
function withoutNodes(view: RowView): RowView {
  return {
    read: (keys) => view.read(keys),
    scan: (range, limit) => view.scan(range, limit),
    hides: (row) => view.hides?.(row) === true,
  };
}
