import { outcomeOf, type Decision, type DecisionRecord } from './decision';
import type { TxnAttempt } from './types';

/** Next step for a process that is blocked by another transaction's write intent (an uncommitted write). */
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
 * Chooses how to handle another transaction's write intent. If that transaction is decided, the intent is committed or discarded.
 * Otherwise the caller waits until the transaction's deadline, and then proposes an abort. The abort fails if the transaction commits first.
 */
export function recover(found: TxnAttempt, record: DecisionRecord, expired: boolean): RecoveryStep {
  if (record.state !== 'none' && outcomeOf(found.attempt, record) !== 'undecided')
    return { kind: 'resolve', outcome: record };
  if (!expired) return { kind: 'wait' };
  return { kind: 'decide', proposal: { state: 'aborted', attempt: found.attempt } };
}
