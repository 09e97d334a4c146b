import type { GroupConfiguration, GroupMember, NodeId } from '@synod/groups';
import {
  hasCaughtUp,
  isInSync,
  type LeaderView,
  quorumOf,
  withChanged,
  withMember,
  withoutMember,
} from '@synod/membership';
import { type ReplicaId, voters } from '@synod/paxos';
import { EtcdError, type EtcdErrorName } from '../state/errors';

/** Cluster membership change. The `address` fields hold peer addresses. */
export type MemberOperation =
  | { readonly kind: 'add'; readonly address: string; readonly learner: boolean }
  | { readonly kind: 'remove'; readonly replicaId: ReplicaId }
  | { readonly kind: 'update'; readonly replicaId: ReplicaId; readonly address: string }
  | { readonly kind: 'promote'; readonly replicaId: ReplicaId }
  /** Admits a node that joins the cluster with an empty data folder. */
  | { readonly kind: 'take'; readonly address: string; readonly nodeId: NodeId; readonly incarnation: string };

/** State of the cluster as its leader sees it. */
export interface MemberView extends LeaderView {
  /** Returns a member's peer address, or undefined if the address is unknown. */
  readonly addressOf: (member: GroupMember) => string | undefined;
  /** Whether to reject changes that could leave the cluster without a quorum (etcd: strict-reconfig-check). */
  readonly strict: boolean;
}

/** Maximum number of learners in the cluster, as in etcd. The leader sends a copy of all its traffic to each learner. */
const LEARNERS_MAX = 1;

/**
 * Returns the configuration after a membership change.
 * Source: etcd, server/etcdserver. Unlike etcd, permits a new learner while a voter is down (etcd#21667).
 * @returns the current configuration object if nothing changes
 * @throws {EtcdError} if the change is not allowed
 */
export function nextConfiguration(view: MemberView, operation: MemberOperation): GroupConfiguration {
  const { configuration } = view;
  switch (operation.kind) {
    case 'add':
      return add(view, operation.address, operation.learner);
    case 'remove':
      rejectLossOfQuorum(view, memberOf(configuration, operation.replicaId));
      return withoutMember(located(view), operation.replicaId);
    case 'update': {
      const { address } = operation;
      const moved = memberOf(configuration, operation.replicaId);
      const other = memberAt(view, address);
      if (other !== undefined && other.replicaId !== moved.replicaId) throw new EtcdError('peer-urls-exist');
      return replace(view, { ...moved, address });
    }
    case 'promote': {
      const learner = memberOf(configuration, operation.replicaId);
      if (!learner.learner) throw new EtcdError('member-not-learner');
      if (!isStarted(learner) || !hasCaughtUp(view, learner)) throw new EtcdError('learner-not-ready');
      rejectUnless(
        !view.strict || startedVoters(configuration).length + 1 >= quorumOf(voters(configuration).length + 1),
        'not-enough-started',
      );
      return replace(view, voting(learner));
    }
    case 'take':
      return take(view, operation);
  }
}

function add(view: MemberView, address: string, learner: boolean): GroupConfiguration {
  const { configuration } = view;
  if (memberAt(view, address) !== undefined) throw new EtcdError('peer-urls-exist');
  if (learner) {
    const learners = configuration.members.filter((member) => member.learner);
    rejectUnless(learners.length < LEARNERS_MAX, 'too-many-learners');
  } else if (view.strict) {
    rejectTooFewStarted(configuration);
    rejectUnless(
      configuration.members.every((member) => member.learner || view.isConnected(member)),
      'unhealthy',
    );
  }
  return withMember(located(view), { learner, address });
}

/**
 * Rejects a new voter if too few of the current voters have started. The started voters alone must form a quorum of the enlarged cluster.
 */
function rejectTooFewStarted(configuration: GroupConfiguration): void {
  const started = startedVoters(configuration).length;
  const count = voters(configuration).length;
  // Exception: a cluster that was restored from one member has no quorum to lose when the second member is added.
  if (started === 1 && count === 1) return;
  rejectUnless(started >= quorumOf(count + 1), 'not-enough-started');
}

function take(
  view: MemberView,
  { address, nodeId, incarnation }: MemberOperation & { kind: 'take' },
): GroupConfiguration {
  const { configuration } = view;
  const place = memberAt(view, address);
  if (place === undefined) throw new EtcdError('member-not-found');
  if (place.nodeId === nodeId && place.incarnation === incarnation) return configuration;
  if (place.nodeId === nodeId) return replaceLost(view, place, { nodeId, incarnation, address });
  const named = configuration.members.some((member) => member.nodeId === nodeId);
  // Reject the node if another node has already taken this entry. Both would have the same replica id, but this node does not know the
  // other node's promises. Also reject a node that already has another entry.
  rejectUnless(!isStarted(place) && !named, 'member-exists');
  return replace(view, { ...place, nodeId, incarnation });
}

/**
 * Lists a new replica in place of a member that has lost its disk. The new replica begins as a learner; see `nextStep` for the old one.
 * Invariant `replica-id-never-reused`: a node with an empty disk never votes under its old replica id.
 * @throws {EtcdError} `member-exists` if the old member is still connected
 */
function replaceLost(
  view: MemberView,
  lost: GroupMember,
  back: Required<Pick<GroupMember, 'nodeId' | 'incarnation' | 'address'>>,
): GroupConfiguration {
  rejectUnless(!view.isConnected(lost), 'member-exists');
  // Always use the strict check here, even if the operator has switched it off: no operator asked for this change.
  rejectLossOfQuorum({ ...view, strict: true }, lost);
  const returns = lost.learner && lost.returns !== true ? {} : ({ returns: true } as const);
  const { members } = withoutMember(located(view), lost.replicaId);
  return withMember({ ...view.configuration, members }, { learner: true, ...back, ...returns });
}

function voting({ returns: _, ...learner }: GroupMember): GroupMember {
  return { ...learner, learner: false };
}

/** Rejects a member's removal if it could leave the cluster without a quorum. */
function rejectLossOfQuorum(view: MemberView, leaving: GroupMember): void {
  const { configuration } = view;
  // This rule applies even if the strict check is off: with no voter left, the cluster could never change again.
  rejectUnless(leaving.learner || voters(configuration).length > 1, 'not-enough-started');
  if (leaving.learner || !view.strict) return;
  const others = startedVoters(configuration).filter(({ replicaId }) => replicaId !== leaving.replicaId);
  const quorum = quorumOf(voters(configuration).length - 1);
  rejectUnless(others.length >= quorum, 'not-enough-started');
  // Require a quorum of voters that are up to date. Otherwise the removal and all later writes would have to wait for members that are
  // behind.
  rejectUnless(others.filter((member) => isInSync(view, member)).length >= quorum, 'unhealthy');
  if (!view.isConnected(leaving)) return;
  rejectUnless(others.filter(view.isConnected).length >= quorum, 'unhealthy');
}

function rejectUnless(holds: boolean, error: EtcdErrorName): void {
  if (!holds) throw new EtcdError(error);
}

function isStarted(member: GroupMember): boolean {
  return member.nodeId !== undefined;
}

function startedVoters({ members }: GroupConfiguration): GroupMember[] {
  return members.filter((member) => !member.learner && isStarted(member));
}

function memberOf({ members }: GroupConfiguration, id: ReplicaId): GroupMember {
  const member = members.find(({ replicaId }) => replicaId === id);
  if (member === undefined) throw new EtcdError('member-not-found');
  return member;
}

function memberAt({ configuration, addressOf }: MemberView, address: string): GroupMember | undefined {
  return configuration.members.find((member) => addressOf(member) === address);
}

function replace(view: MemberView, changed: GroupMember): GroupConfiguration {
  return withChanged(located(view), changed);
}

/** Returns a copy of the current configuration with each member's peer address filled in, where known. */
function located({ configuration, addressOf }: MemberView): GroupConfiguration {
  const members = configuration.members.map((member) => {
    const address = addressOf(member);
    return address === undefined ? member : { ...member, address };
  });
  return { ...configuration, members };
}
