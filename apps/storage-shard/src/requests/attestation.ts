import type { Group } from '@synod/groups';
import type { StorageResponse, Attestation } from '@synod/messages';
import type { ShardId } from '@synod/two-phase-commit';

/**
 * Returns the highest ballots that this node's replicas have promised. The answer need not wait for the disk: a promise in memory only
 * makes it stricter, and a promise that a crash has lost was never sent.
 */
export function attest(
  groups: ReadonlyMap<ShardId, Pick<Group<unknown>, 'status'>>,
  shards: readonly ShardId[],
): StorageResponse {
  const attestations: Attestation[] = [];
  // Each replica answers once, however long the request is.
  for (const shard of new Set(shards)) {
    const status = groups.get(shard)?.status();
    if (status === undefined) continue;
    const { round, replica } = status.promised;
    attestations.push({ shard, attester: status.replicaId, round, replica });
  }
  return { kind: 'attestations', attestations };
}
