import { StepRecord } from '@synod/records';

/** Record of a step that also knows whether its query fails. The client raises that error, so the node's answer has none. */
export class AccountedStep extends StepRecord {
  /** Whether the query has rejected more records than it may, before it had all that it wanted. */
  hasRejectedTooMany = false;

  override ended(...[goal, limits, result]: Parameters<StepRecord['ended']>): void {
    super.ended(goal, limits, result);
    this.hasRejectedTooMany = result.rejected > limits.rejectedMax && result.count < limits.wanted;
  }
}
