import type { ShardPlacement } from '@synod/metadata';
import type { GroupBootstrap, GroupId } from '@synod/groups';
import type { ShardId } from '@synod/two-phase-commit';

/** Prefix byte of all shard keys in the node's store. 0x00 and 0x01 are used for other data. */
export const SHARD_ROWS = 0x02;
/** Size of a shard's prefix: `SHARD_ROWS`, then the shard's number. */
export const SHARD_PREFIX_BYTES = 3;

/** Returns the id of a shard's Paxos group. */
export function groupOf(shard: ShardId): GroupId {
  return `shard-${shard}`;
}

/** Returns the shard id of a Paxos group, or undefined if the group is not a shard. */
export function shardOfGroup(group: GroupId): ShardId | undefined {
  const digits = /^shard-(\d{1,5})$/.exec(group)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Returns a shard's key prefix in the node's store. */
export function prefixOf(shard: ShardId): Buffer {
  return Buffer.of(SHARD_ROWS, shard >> 8, shard & 0xff);
}

/** Returns the initial configuration of a shard's Paxos group, with the members that the planner chose. */
export function bootstrapOf({ shard, members }: ShardPlacement): GroupBootstrap {
  return {
    group: groupOf(shard),
    members: members.map(({ replicaId, nodeId, incarnation }) => ({ replicaId, nodeId, incarnation })),
  };
}
