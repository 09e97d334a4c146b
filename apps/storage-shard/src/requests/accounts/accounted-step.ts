import { REJECTED_AHEAD_MAX, type Spent, StepRecord, WASTE, wordsTestsOf } from '@synod/records';

type Ending = Parameters<StepRecord['ended']>;

/** Cost of a call, with the number of matches so far in the group that it is sorting in memory. */
type SortingSpent = Spent & { readonly sorted?: unknown };

/**
 * Record of a step that also knows whether its query fails. The client raises that error, so the node's answer has none. The rules here
 * follow those of the client's `Execution`.
 */
export class AccountedStep extends StepRecord {
  /** Whether the query has rejected or sorted more records than it may. */
  hasWastedTooMuch = false;
  private openGroupSize = 0;

  override ended(...ending: Ending): void {
    super.ended(...ending);
    const [goal, { rejectedMax }, result] = ending;
    const earlier: Partial<SortingSpent> = this.earlier ?? {};
    const sorted = result.sorted + (typeof earlier.sorted === 'number' ? earlier.sorted : 0);
    this.openGroupSize = result.isGroupOpen ? sorted : 0;
    // The limit of a merged plan's part only ends the step, and the query goes on.
    const isMergedPart = rejectedMax === REJECTED_AHEAD_MAX && (earlier.examined ?? 0) + rejectedMax < WASTE.max;
    if (rejectedMax > WASTE.max || isMergedPart) return;
    this.hasWastedTooMuch = rejectsTooMany(...ending) || (sorted > WASTE.max && !this.isPageOfSearch(goal));
    if (this.hasWastedTooMuch) this.goesOn = false;
  }

  override spent(): SortingSpent {
    return this.openGroupSize === 0 ? super.spent() : { ...super.spent(), sorted: this.openGroupSize };
  }

  private isPageOfSearch({ keep }: Ending[0]): boolean {
    return keep !== undefined && this.plan !== undefined && wordsTestsOf(this.plan.query.condition).length > 0;
  }
}

function rejectsTooMany(...[{ keep = 1, positions }, { wanted, rejectedMax }, result]: Ending): boolean {
  // A page looks for one match beyond its end, and does not fail for that search.
  const needed = keep > 1 && positions === undefined ? wanted - 1 : wanted;
  return result.rejected > rejectedMax && (result.count < needed || result.isGroupOpen);
}
