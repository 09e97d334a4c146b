import type { GroupConfiguration, GroupMember } from '@synod/groups';
import type { ReplicaId } from '@synod/paxos';

/** Returns the next configuration, with one more member. Invariant `replica-id-never-reused`: the member gets a new replica id. */
export function withMember(
  { version, members, highestId }: GroupConfiguration,
  member: Omit<GroupMember, 'replicaId'>,
): GroupConfiguration {
  const replicaId = highestId + 1;
  return { version: version + 1, members: [...members, { replicaId, ...member }], highestId: replicaId };
}

/** Returns the next configuration, with one member removed. */
export function withoutMember({ version, members, highestId }: GroupConfiguration, id: ReplicaId): GroupConfiguration {
  return { version: version + 1, members: members.filter(({ replicaId }) => replicaId !== id), highestId };
}

/** Returns the next configuration, in which `changed` replaces the member with the same replica id. */
export function withChanged(
  { version, members, highestId }: GroupConfiguration,
  changed: GroupMember,
): GroupConfiguration {
  const next = members.map((member) => (member.replicaId === changed.replicaId ? changed : member));
  return { version: version + 1, members: next, highestId };
}

/**
 * Returns the joint configuration in which the learner `successor` takes the vote of `voter`.
 * @param fate whether the old voter stays as a learner, or leaves the group
 */
export function withReplaced(
  { version, members, highestId }: GroupConfiguration,
  voter: ReplicaId,
  successor: GroupMember,
  fate: 'demoted' | 'removed',
): GroupConfiguration {
  const next = members.map((member): GroupMember => {
    if (member.replicaId === successor.replicaId) return { ...successor, learner: false, joint: 'promoted' };
    return member.replicaId === voter ? { ...member, joint: fate } : member;
  });
  return { version: version + 1, members: next, highestId };
}
