import { checkAttemptNumber, checkHandle, checkTransaction, type Footprint } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { beginTsOf, type TxnAttempt, type TxnHandle } from '@synod/two-phase-commit';

/**
 * Checks a commit request before any shard receives a part of it.
 * @throws {SynodError} `invalid-argument` with the name of the invalid field
 */
export function checkCommit(transaction: Footprint & { readonly attempt: TxnAttempt }, shardCount: number): void {
  checkTransaction(transaction);
  checkAnchor(transaction.attempt.txn, shardCount);
  if (beginTsOf(transaction.attempt.txn) === undefined) {
    throw invalid('txn.id has no begin timestamp: upgrade the SDK of this program');
  }
  if (transaction.attempt.priority === 0n) {
    throw invalid('attempt.priority is 0: it is the first read timestamp of the transaction');
  }
  if (transaction.writes.length === 0) {
    throw invalid('writes are empty: a transaction that only read is not committed');
  }
}

/**
 * Checks a request for the outcome of a transaction.
 * @throws {SynodError} `invalid-argument` with the name of the invalid field
 */
export function checkOutcomeRequest(txn: TxnHandle, attempt: number, shardCount: number): void {
  checkHandle(txn);
  checkAnchor(txn, shardCount);
  checkAttemptNumber(attempt, 'attempt');
}

function checkAnchor({ anchor }: TxnHandle, shardCount: number): void {
  if (anchor >= shardCount) throw invalid(`txn.anchor is ${anchor}: shards are 0 to ${shardCount - 1}`);
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
