import type { Audience, Permit } from '@synod/access';
import { CLIENT_METHODS, type CoordinatorRequest } from '@synod/messages';
import type { OneShot } from '@synod/store-client';
import type { TxnHandle } from '@synod/two-phase-commit';

// Shards trust a coordinator with all keys. So the coordinator checks the user's rights itself (invariant `access-needs-a-right`).

/**
 * Allowed callers for each kind of request to a transaction coordinator. A storage node commits the expiry of records whose index entries lie
 * on other shards, and a coordinator commits for the callers of its service `Store`.
 */
export const AUDIENCES: Readonly<Record<CoordinatorRequest['kind'], readonly Audience[]>> = {
  begin: ['store-user'],
  commit: ['store-user', 'storage-shard', 'txn-coordinator'],
  outcome: CLIENT_METHODS['synod.txn.v1.TransactionCoordinator'].Outcome.callers,
};

/**
 * Checks that the caller may query a transaction's outcome. Only the transaction's owner and operators are allowed, because the query
 * aborts an undecided transaction.
 * @throws {SynodError} `permission-denied`
 */
export function authorizeOutcome(txn: TxnHandle, permit: Permit): void {
  if (permit.user?.rights.operate !== true) permit.checkOwnTxn(txn);
}

/**
 * Checks the caller's permissions for the keys of a one-shot transaction. Checks both branches, so that a denial reveals nothing about
 * stored data.
 * @throws {SynodError} `permission-denied`
 */
export function authorizeOneShot({ conditions, then, else: otherwise }: Required<OneShot>, permit: Permit): void {
  for (const { key } of conditions) permit.checkKey('read', Buffer.from(key));
  for (const operation of [...then, ...otherwise]) {
    if ('get' in operation) permit.checkKey('read', Buffer.from(operation.get));
    else if ('increment' in operation) authorizeIncrement(Buffer.from(operation.increment), permit);
    else permit.checkKey('write', Buffer.from('put' in operation ? operation.put : operation.delete));
  }
}

/** Checks both rights to a key, because a failed increment reveals something about the value. */
export function authorizeIncrement(key: Buffer, permit: Permit): void {
  permit.checkKey('write', key);
  permit.checkKey('read', key);
}
