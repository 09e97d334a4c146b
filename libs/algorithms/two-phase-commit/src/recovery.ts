import { outcomeOf, type Decision, type DecisionRecord } from './decision';
import type { TxnAttempt } from './types';

/** Recovery action for a process that has encountered another transaction's write intent. */
export type RecoveryStep =
  /** The transaction is already decided. Recovery must commit or discard its write intent, according to `outcome`. */
  | { readonly kind: 'resolve'; readonly outcome: Decision }
  /** The coordinator may still be alive. The caller must wait, and then read the decision record again. */
  | { readonly kind: 'wait' }
  /**
   * The coordinator is presumed dead. The caller must propose an abort to the anchor shard, and apply the returned decision to the write
   * intent.
   */
  | { readonly kind: 'decide'; readonly proposal: Decision };

/**
 * Chooses how to handle another transaction's write intent. Resolves the intent if the transaction is decided. Otherwise waits until the
 * transaction's deadline and then proposes an abort, which may lose to a concurrent commit.
 */
export function recover(found: TxnAttempt, record: DecisionRecord, expired: boolean): RecoveryStep {
  if (record.state !== 'none' && outcomeOf(found.attempt, record) !== 'undecided')
    return { kind: 'resolve', outcome: record };
  if (!expired) return { kind: 'wait' };
  return { kind: 'decide', proposal: { state: 'aborted', attempt: found.attempt } };
}
