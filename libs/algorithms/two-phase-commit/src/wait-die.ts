import { sameTxn, txnName, type TxnAttempt } from './types';

/**
 * Resolves a lock conflict with the wait-die rule. The requesting transaction waits if it is older than the lock holder, and aborts
 * otherwise.
 *
 * Only older transactions wait for younger ones, which prevents deadlock. Retries keep their original priority, which prevents starvation.
 * Source: Rosenkrantz, Stearns & Lewis, "System Level Concurrency Control for Distributed Database Systems", TODS 1978.
 */
export function waitOrDie(requester: TxnAttempt, holder: TxnAttempt): 'wait' | 'die' {
  // The request repeats an earlier one of the same transaction, so it waits for the earlier one.
  if (sameTxn(requester.txn, holder.txn)) return 'wait';
  return isOlder(requester, holder) ? 'wait' : 'die';
}

/** Reports whether transaction `a` is older than `b`. Compares priorities and breaks ties by name. */
export function isOlder(a: TxnAttempt, b: TxnAttempt): boolean {
  if (a.priority !== b.priority) return a.priority < b.priority;
  return txnName(a.txn) < txnName(b.txn);
}
