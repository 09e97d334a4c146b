import type { GroupConfiguration, GroupMember } from '@synod/groups';
import { withoutMember, withReplaced } from '@synod/membership';
import { voters } from '@synod/paxos';
import { type MemberOperation, type MemberView, nextConfiguration } from './member-changes';

/** Configuration to propose next for a membership change. */
export interface Step {
  /** Next configuration, or the current configuration object if nothing changes. */
  readonly next: GroupConfiguration;
  /** Whether this step completes the membership change. */
  readonly isLast: boolean;
}

/**
 * Returns the members as etcd's API shows them, one for each node.
 *
 * A voter that lost its disk keeps its vote until its replacement has caught up, so its node has two members meanwhile (decision 0016).
 * The API shows only the replacement, as a learner until the joint configuration has ended.
 */
export function listedMembers(configuration: GroupConfiguration): GroupMember[] {
  const replaced = replacedVoters(configuration);
  return configuration.members
    .filter((member) => !replaced.includes(member))
    .map(({ joint, ...member }) => (joint === 'promoted' ? { ...member, learner: true } : member));
}

/** Returns the members whose node has joined again with another data folder. */
function replacedVoters({ members }: GroupConfiguration): GroupMember[] {
  return members.filter(({ nodeId }, at) => nodeId !== undefined && members.findLastIndex(onNode(nodeId)) > at);
}

/**
 * Returns the next step of a membership change. etcd's rules judge the listed members; this function adds the replaced voters.
 * @param view view of a configuration that is not joint
 * @throws {EtcdError} if the change is not allowed
 */
export function nextStep(view: MemberView, operation: MemberOperation): Step {
  const { configuration } = view;
  const replaced = replacedVoters(configuration);
  const surplus = operation.kind === 'take' ? surplusMember(view, operation.incarnation) : undefined;
  if (surplus !== undefined) return { next: withoutMember(configuration, surplus.replicaId), isLast: true };

  const listed = { ...configuration, members: listedMembers(configuration) };
  const wanted = nextConfiguration({ ...view, configuration: listed }, operation);
  if (wanted === listed) return { next: configuration, isLast: true };
  const hasLeft = ({ replicaId, learner }: GroupMember): boolean => !learner && !voters(wanted).includes(replicaId);
  const lost = operation.kind === 'take' ? listed.members.filter(hasLeft) : [];
  const kept = [...replaced, ...lost].filter(({ nodeId }) => wanted.members.some(onNode(nodeId)));
  const members = [...kept, ...wanted.members].sort((a, b) => a.replicaId - b.replicaId);

  const promoted = members.find(({ replicaId }) => operation.kind === 'promote' && replicaId === operation.replicaId);
  const predecessor = promoted && kept.find(onNode(promoted.nodeId));
  if (promoted !== undefined && predecessor !== undefined)
    return {
      next: withReplaced({ ...configuration, members }, predecessor.replicaId, promoted, 'removed'),
      isLast: true,
    };
  // An operator counts only the listed voters. Any other voter must leave first, or the change would have a larger quorum than expected.
  if (replaced[0] !== undefined && voters(wanted).length + lost.length !== voters(listed).length)
    return { next: withoutMember(configuration, replaced[0].replicaId), isLast: false };
  return { next: { ...wanted, members }, isLast: true };
}

/**
 * Returns the other member of the node that runs with the folder `incarnation`, if that member is no longer needed. This is a replacement
 * whose predecessor has come back.
 *
 * Old rows: it may also be a predecessor that a leader of peer protocol 1 or 2 left behind at the promotion.
 */
function surplusMember({ configuration, isConnected }: MemberView, incarnation: string): GroupMember | undefined {
  const running = configuration.members.find((member) => member.incarnation === incarnation);
  if (running === undefined || running.learner || !isConnected(running)) return undefined;
  return configuration.members.find((member) => member !== running && member.nodeId === running.nodeId);
}

function onNode(nodeId: string | undefined): (member: GroupMember) => boolean {
  return (member) => member.nodeId === nodeId;
}
