import { outcomeOf, type Decision, type DecisionRecord } from './decision';
import type { TxnAttempt } from './types';

/** Recovery action for a process that has encountered another transaction's write intent. */
export type RecoveryStep =
  /** The transaction is already decided, so recovery commits or discards the intent according to `outcome`. */
  | { readonly kind: 'resolve'; readonly outcome: Decision }
  /** The coordinator may still be alive. The process waits, and then reads the decision record again. */
  | { readonly kind: 'wait' }
  /**
   * The coordinator seems to have failed. The caller must propose an abort to the anchor shard, then resolve the intent according to the
   * decision that the shard returns.
   */
  | { readonly kind: 'decide'; readonly proposal: Decision };

/**
 * Decides what to do about another transaction's write intent: resolve it, wait, or propose an abort. An abort may be proposed only after
 * that transaction's deadline, and its coordinator can still commit first.
 */
export function recover(found: TxnAttempt, record: DecisionRecord, expired: boolean): RecoveryStep {
  if (record.state !== 'none' && outcomeOf(found.attempt, record) !== 'undecided')
    return { kind: 'resolve', outcome: record };
  if (!expired) return { kind: 'wait' };
  return { kind: 'decide', proposal: { state: 'aborted', attempt: found.attempt } };
}
