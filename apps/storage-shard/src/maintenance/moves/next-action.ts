import type { GroupConfiguration, GroupMember, GroupStatus, NodeId } from '@synod/groups';
import {
  isReady,
  keepsQuorum,
  type LeaderView,
  withChanged,
  withMember,
  withoutMember,
  withReplaced,
} from '@synod/membership';
import type { MoveStep } from '@synod/metadata';
import { voters } from '@synod/paxos';

/** Next action that a shard's leader takes in a replica move. */
export type MoveAction =
  | { readonly kind: 'change'; readonly next: GroupConfiguration }
  /**
   * A membership change that takes the vote from a replica. The data of all replicas is compared first, because the departing voter may
   * have the only correct copy (invariant `right-copy-survives`).
   */
  | { readonly kind: 'change-if-equal'; readonly next: GroupConfiguration; readonly leaving: number }
  /** The leader must transfer leadership, because the move removes the leader's own replica. The new leader then continues the move. */
  | { readonly kind: 'transfer-leadership' }
  /** No action is possible yet. The replica move must wait for a member to connect or to catch up. */
  | { readonly kind: 'wait' };

/**
 * Returns the action for one step of a replica move.
 *
 * Invariant `demoted-before-erased`: a voter is demoted to learner before it is removed and erased. The reason is that a crash can make the
 * other members revert to an older configuration, in which they need that replica's vote. A learner still has its data and can resume
 * voting, whereas an erased replica cannot.
 * @param lost voters that are not expected to return
 */
export function nextAction(
  view: LeaderView,
  leader: GroupStatus,
  step: MoveStep,
  lost: readonly GroupMember[],
): MoveAction {
  const { configuration } = view;
  if (step.kind === 'add') {
    const { nodeId, incarnation } = step;
    return changeTo(view, withMember(configuration, { nodeId, incarnation, learner: true }));
  }
  const member = configuration.members.find(({ replicaId }) => replicaId === step.replicaId) as GroupMember;
  if (step.kind === 'promote') {
    // A learner that still depends on the archive would need another snapshot if the leader failed.
    const needsArchive = (view.progressOf(member.replicaId) ?? 0) < leader.truncatedThrough;
    if (!isReady(view, member) || needsArchive) return { kind: 'wait' };
    return promotion(view, leader, member, step.replaces, lost);
  }
  if (member.replicaId === leader.replicaId) return { kind: 'transfer-leadership' };
  if (member.learner) return changeTo(view, withoutMember(configuration, member.replicaId));
  return demotion(view, withChanged(configuration, { ...member, learner: true }), member.replicaId, lost);
}

/**
 * Returns the action that gives a learner its vote. If a voter must leave, one joint configuration exchanges the two (invariant
 * `tolerance-never-drops`). A lost voter leaves first, whichever voter the move names.
 */
function promotion(
  view: LeaderView,
  leader: GroupStatus,
  learner: GroupMember,
  replaces: number | undefined,
  lost: readonly GroupMember[],
): MoveAction {
  const { configuration } = view;
  const leaving = (lost.find(({ replicaId }) => replicaId === replaces) ?? lost[0])?.replicaId ?? replaces;
  if (leaving === undefined) return changeTo(view, withChanged(configuration, { ...learner, learner: false }));
  // The only voter has nobody to transfer to. It names its replacement as the successor when the joint configuration ends.
  if (leaving === leader.replicaId && voters(configuration).length > 1) return { kind: 'transfer-leadership' };
  return demotion(view, withReplaced(configuration, leaving, learner, 'demoted'), leaving, lost);
}

function demotion(
  view: LeaderView,
  next: GroupConfiguration,
  leaving: number,
  lost: readonly GroupMember[],
): MoveAction {
  const action = changeTo(view, next);
  if (action.kind !== 'change' || lost.some(({ replicaId }) => replicaId === leaving)) return action;
  return { kind: 'change-if-equal', next, leaving };
}

/** Returns the action that changes the members, or that waits while the shard would stall after the change. */
function changeTo(view: LeaderView, next: GroupConfiguration): MoveAction {
  return keepsQuorum(view, next) ? { kind: 'change', next } : { kind: 'wait' };
}

/** Returns the node ids of the other voters that are ready to take over leadership. */
export function successors(view: LeaderView, self: number): NodeId[] {
  return view.configuration.members
    .filter((member) => member.replicaId !== self && !member.learner && isReady(view, member))
    .flatMap(({ nodeId }) => nodeId ?? []);
}
