import { invariant } from '@synod/invariant';
import type { StoreTransaction } from '@synod/runtime';
import type { KeySpaces } from './key-spaces';
import type { LeaseGrant, LeaseId, LeaseRemaining } from './requests';
import type { ApplyResult } from './results';
import type { RevisionWriter } from './revision-writer';

/** Shortest time to live of a lease, in seconds. A shorter lease could expire during an election. (etcd: 1.5 election timeouts, rounded up.) */
const LEASE_TTL_MIN_SECONDS = 2n;
const LEASE_TTL_MAX_SECONDS = 9_000_000_000n;

/** Creates a lease. Raises the time to live to the minimum if necessary. */
export function grantLease(
  keySpaces: KeySpaces,
  transaction: StoreTransaction,
  { id, ttlSeconds, forCluster }: LeaseGrant,
): ApplyResult {
  const keySpace = forCluster === true && keySpaces.areSeparate(transaction) ? keySpaces.cluster : keySpaces.clients;
  const { revision } = keySpace.meta(transaction);
  if (ttlSeconds > LEASE_TTL_MAX_SECONDS) return { kind: 'refused', revision, error: 'lease-ttl-too-large' };
  // The ids are unique over both key spaces, because a request to renew or revoke a lease contains only the id.
  if (keySpaces.withLease(transaction, id).length > 0) return { kind: 'refused', revision, error: 'lease-exists' };
  const granted = ttlSeconds < LEASE_TTL_MIN_SECONDS ? LEASE_TTL_MIN_SECONDS : ttlSeconds;
  keySpace.setLease(transaction, { id, ttlSeconds: granted, remainingSeconds: granted });
  return { kind: 'lease-granted', revision, id, ttlSeconds: granted };
}

/** Revokes a lease and deletes its attached keys in a single revision. Lease expiry uses the same command. */
export function revokeLease(writer: RevisionWriter, id: LeaseId): ApplyResult {
  const { keySpace, transaction } = writer;
  if (keySpace.lease(transaction, id) === undefined) {
    return { kind: 'refused', revision: writer.revision, error: 'lease-not-found' };
  }
  for (const key of keySpace.attachedKeys(transaction, id)) {
    const latest = writer.latest(key);
    invariant(latest?.lease === id, 'attached-key-holds-its-lease', () => `lease ${id}`);
    if (latest !== undefined) writer.remove(key, latest);
  }
  keySpace.removeLease(transaction, id);
  return { kind: 'lease-revoked', revision: writer.revision };
}

/** Saves the remaining time of several leases. Ignores leases that do not exist any more. */
export function checkpointLeases(
  { clients, cluster }: KeySpaces,
  transaction: StoreTransaction,
  leases: readonly LeaseRemaining[],
): ApplyResult {
  for (const { id, remainingSeconds } of leases) {
    for (const keySpace of [clients, cluster]) {
      const lease = keySpace.lease(transaction, id);
      if (lease !== undefined) keySpace.setLease(transaction, { ...lease, remainingSeconds });
    }
  }
  return { kind: 'lease-checkpointed', revision: clients.meta(transaction).revision };
}
