import { invariant } from '@synod/invariant';
import type { Timestamp } from './types';

/** Decision record of a transaction. Only the transaction's anchor shard stores it. */
export type DecisionRecord =
  /** The transaction is not decided yet. */
  | { readonly state: 'none' }
  /** The transaction has committed. This never changes (invariant `decision-never-changes`). */
  | { readonly state: 'committed'; readonly attempt: number; readonly commitTs: Timestamp }
  /** All attempts up to number `attempt` are aborted. A later attempt may still commit. */
  | { readonly state: 'aborted'; readonly attempt: number };

/** Decision record that contains an outcome: committed or aborted. */
export type Decision = Exclude<DecisionRecord, { state: 'none' }>;

export const UNDECIDED: DecisionRecord = { state: 'none' };

/**
 * Applies a proposed commit or abort to a transaction's decision record. All decisions go through this compare-and-set.
 *
 * The proposal takes effect only if the record is empty or contains the abort of an earlier attempt. A commit is final
 * (Gray & Lamport, "Consensus on Transaction Commit", §2).
 * @returns the resulting decision
 */
export function compareAndSet(record: DecisionRecord, proposal: Decision): Decision {
  const next = winner(record, proposal);
  invariant(record.state !== 'committed' || sameDecision(record, next), 'decision-never-changes');
  return next;
}

function winner(record: DecisionRecord, proposal: Decision): Decision {
  switch (record.state) {
    case 'none':
      return proposal;
    case 'committed':
      return record;
    case 'aborted':
      return proposal.attempt > record.attempt ? proposal : record;
  }
}

/** Outcome of one attempt according to the decision record. */
export type AttemptOutcome = 'undecided' | 'committed' | 'aborted';

/** Returns the outcome of one transaction attempt. An attempt counts as aborted if a different attempt has committed. */
export function outcomeOf(attempt: number, record: DecisionRecord): AttemptOutcome {
  switch (record.state) {
    case 'none':
      return 'undecided';
    case 'committed':
      return record.attempt === attempt ? 'committed' : 'aborted';
    case 'aborted':
      return record.attempt >= attempt ? 'aborted' : 'undecided';
  }
}

export function sameDecision(a: DecisionRecord, b: DecisionRecord): boolean {
  if (a.state === 'none' || b.state === 'none') return a.state === b.state;
  if (a.attempt !== b.attempt) return false;
  if (a.state === 'committed') return b.state === 'committed' && a.commitTs === b.commitTs;
  return b.state === 'aborted';
}
