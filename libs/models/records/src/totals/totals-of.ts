import { naming } from '../field-error';
import type { Plan } from '../plans/planner';
import { Execution, type QueryScope, WASTE } from '../queries/execution';
import type { Aggregation } from './aggregation';
import { type Total, Totals } from './totals';

const GROUPS_BYTES_MAX = 256 << 20;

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
    naming(layout.name, () => subtotals.forEach((subtotal) => totals.merge(subtotal)));
    admit?.(totals.size, totals.bytes);
    if (totals.size > WASTE.max && !plan.query.scan)
      throw layout.error(
        'failed-precondition',
        `the totals have over ${WASTE.max} groups; pass { scan: true } to find, or run a job`,
        { reason: 'scan-needed' },
      );
  }
  return totals.result();
}
