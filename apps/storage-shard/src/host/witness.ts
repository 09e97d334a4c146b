import type { Group } from '@synod/groups';
import type { StorageResponse, Testimony } from '@synod/messages';
import type { ShardId } from '@synod/two-phase-commit';

/**
 * Returns the highest ballots that this node's replicas have promised. The answer need not wait for the disk: a promise in memory only
 * makes it stricter, and a promise that a crash has lost was never sent.
 */
export function testify(
  groups: ReadonlyMap<ShardId, Pick<Group<unknown>, 'status'>>,
  shards: readonly ShardId[],
): StorageResponse {
  const testimonies: Testimony[] = [];
  // Each replica answers once, however long the request is.
  for (const shard of new Set(shards)) {
    const status = groups.get(shard)?.status();
    if (status === undefined) continue;
    const { round, replica } = status.promised;
    testimonies.push({ shard, witness: status.replicaId, round, replica });
  }
  return { kind: 'testimonies', testimonies };
}
