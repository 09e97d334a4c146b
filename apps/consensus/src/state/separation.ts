import type { StoreTransaction } from '@synod/runtime';
import type { KeySpace } from './key-space';
import type { KeySpaces } from './key-spaces';
import { moveLease } from './key-space';
import { aliveIn } from './range';
import type { Revision } from './requests';
import { RESERVED } from './reserved';
import type { RevisionWriter } from './revision-writer';

/**
 * Applies the `separate` command: moves Synod's internal keys and their leases from the client key space to the internal one. Clients see
 * the keys as deleted.
 *
 * The keys keep their revisions, and the internal key space continues from the current revision. Revisions from before and after the move
 * therefore stay comparable. The history is not moved: a watch that needs older events gets a compaction error and must read the keys
 * again.
 */
export function separate({ clients, cluster }: KeySpaces, writer: RevisionWriter): void {
  const { transaction, revision: present } = writer;
  // Collect the keys before the first deletion, because the store must not change while an iterator reads it.
  for (const { key, latest } of [...aliveIn(clients, transaction, RESERVED, present, present)]) {
    const version = clients.version(transaction, latest.place);
    if (version !== undefined) cluster.addVersion(transaction, { ...version, previous: undefined });
    writer.remove(key, latest);
    if (latest.lease === 0n) continue;
    moveLease(clients, cluster, transaction, latest.lease);
    cluster.attach(transaction, latest.lease, key);
  }
  // In a new cluster, there is no history that a watch could miss.
  if (present > 1n) startHistory(cluster, transaction, present + 1n);
}

/** Initializes a key space so that its history starts at `revision`. All earlier revisions count as compacted. */
export function startHistory(keySpace: KeySpace, transaction: StoreTransaction, revision: Revision): void {
  const removedBefore = { revision, sub: 0 };
  keySpace.setMeta(transaction, { revision, compacted: revision, removedBefore, alarms: [], separated: false });
}
