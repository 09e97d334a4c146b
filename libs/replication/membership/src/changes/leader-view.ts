import type { GroupConfiguration, GroupMember, ReconfigurableGroup, ReplicaHost } from '@synod/groups';
import { hasQuorum, type Instance, type ReplicaId } from '@synod/paxos';

/** Maximum lag, in log entries, for a member to count as caught up. */
const LAG_MAX = 256;

/** Members of a group, as the group's leader sees them. */
export interface LeaderView {
  readonly configuration: GroupConfiguration;
  /** Reports whether the leader receives messages from a member. Always true for the leader itself. */
  readonly isConnected: (member: GroupMember) => boolean;
  readonly chosenThrough: Instance;
  /** Returns the last log instance that a member has confirmed. */
  readonly progressOf: (replicaId: ReplicaId) => Instance | undefined;
}

/** Returns the leader's view of its group. A member counts as disconnected if its node now runs with a different data folder. */
export function leaderView(
  group: Pick<ReconfigurableGroup<unknown>, 'configuration' | 'status' | 'progressOf'>,
  peers: Pick<ReplicaHost, 'isResponsive'>,
): LeaderView {
  const { chosenThrough, replicaId: self } = group.status();
  return {
    configuration: group.configuration,
    isConnected: ({ replicaId, nodeId, incarnation }) =>
      replicaId === self || (nodeId !== undefined && peers.isResponsive(nodeId, incarnation)),
    chosenThrough,
    progressOf: (replicaId) => (replicaId === self ? chosenThrough : group.progressOf(replicaId)),
  };
}

/**
 * Reports whether a member is at most `LAG_MAX` log entries behind the leader. If the whole log is shorter than `LAG_MAX`, this is true
 * even for a member that has never started.
 */
export function isInSync({ chosenThrough, progressOf }: LeaderView, { replicaId }: GroupMember): boolean {
  return chosenThrough - (progressOf(replicaId) ?? 0) <= LAG_MAX;
}

/** Reports whether a member is at most `LAG_MAX` log entries behind the leader, and has confirmed at least one entry. */
export function hasCaughtUp(view: LeaderView, member: GroupMember): boolean {
  return (view.progressOf(member.replicaId) ?? 0) > 0 && isInSync(view, member);
}

/** Reports whether a member is connected and has caught up, so that it could vote or lead without delay. */
export function isReady(view: LeaderView, member: GroupMember): boolean {
  return view.isConnected(member) && hasCaughtUp(view, member);
}

/**
 * Reports whether a quorum of the configuration `next` is connected and has caught up.
 * Without such a quorum, the group would stall after switching to `next`.
 */
export function keepsQuorum(view: LeaderView, next: GroupConfiguration): boolean {
  return hasQuorum(next, (member) => isReady(view, member));
}

export function quorumOf(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1;
}
