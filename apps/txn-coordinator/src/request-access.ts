import type { Audience, Permit } from '@synod/access';
import type { OneShot } from '@synod/client';
import type { CoordinatorRequest } from '@synod/messages';
import type { TxnHandle } from '@synod/two-phase-commit';

// Shards trust a coordinator with all keys. So the coordinator checks the user's rights itself (invariant `access-needs-a-right`).

/** Callers that may send each kind of request. No node calls a coordinator. */
export const AUDIENCES: Readonly<Record<CoordinatorRequest['kind'], readonly Audience[]>> = {
  begin: ['store-user'],
  commit: ['store-user'],
  outcome: ['store-user', 'operator'],
};

/**
 * Checks that the caller is the transaction's owner or an operator, because the question aborts an undecided transaction.
 * @throws {SynodError} `permission-denied`
 */
export function authorizeOutcome(txn: TxnHandle, permit: Permit): void {
  if (permit.user?.rights.operate !== true) permit.checkOwnTxn(txn);
}

/**
 * Checks the keys of a one-shot transaction. Both branches count, so a refusal never depends on stored data.
 * @throws {SynodError} `permission-denied`
 */
export function authorizeOneShot({ conditions, then, else: otherwise }: Required<OneShot>, permit: Permit): void {
  for (const { key } of conditions) permit.checkKey('read', Buffer.from(key));
  for (const operation of [...then, ...otherwise]) {
    if ('get' in operation) permit.checkKey('read', Buffer.from(operation.get));
    else permit.checkKey('write', Buffer.from('put' in operation ? operation.put : operation.delete));
  }
}
