import { type Condition, type Spent, StepRecord, WASTE } from '@synod/records';

type Ending = Parameters<StepRecord['ended']>;

/** Cost of a call, with the number of matches so far in the group that it is sorting in memory. */
type SortingSpent = Spent & { readonly sorted?: unknown };

/** Limit of rejected records that `MergedSteps` gives each part of a plan. It only ends the step, and the query goes on. */
const MERGED_PART_REJECTED_MAX = 1_000;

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
    const isMergedPart = rejectedMax === MERGED_PART_REJECTED_MAX && (earlier.examined ?? 0) + rejectedMax < WASTE.max;
    if (rejectedMax > WASTE.max || isMergedPart) return;
    this.hasWastedTooMuch = rejectsTooMany(...ending) || (sorted > WASTE.max && !this.isPageOfSearch(goal));
    if (this.hasWastedTooMuch) this.goesOn = false;
  }

  override spent(): SortingSpent {
    return this.openGroupSize === 0 ? super.spent() : { ...super.spent(), sorted: this.openGroupSize };
  }

  private isPageOfSearch({ keep }: Ending[0]): boolean {
    return keep !== undefined && this.plan !== undefined && searchesWords(this.plan.query.condition);
  }
}

function searchesWords(condition: Condition): boolean {
  if ('part' in condition) return searchesWords(condition.part);
  return 'parts' in condition ? condition.parts.some(searchesWords) : condition.kind === 'words';
}

function rejectsTooMany(...[{ keep = 1, positions }, { wanted, rejectedMax }, result]: Ending): boolean {
  // A page looks for one match beyond its end, and does not fail for that search.
  const needed = keep > 1 && positions === undefined ? wanted - 1 : wanted;
  return result.rejected > rejectedMax && (result.count < needed || result.isGroupOpen);
}
