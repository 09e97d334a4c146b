import type { GroupConfiguration, GroupMember, GroupStatus, NodeId } from '@synod/groups';
import { isReady, keepsQuorum, type LeaderView, withChanged, withMember, withoutMember } from '@synod/membership';
import type { MoveStep } from '@synod/metadata';

/** Next action that a shard's leader takes in a replica move. */
export type MoveAction =
  | { readonly kind: 'change'; readonly next: GroupConfiguration }
  /**
   * A membership change that demotes a voter to learner. The data of all voters is compared first, because the departing voter may have
   * the only correct copy (invariant `right-copy-survives`).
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
  const changeTo = (next: GroupConfiguration): MoveAction =>
    keepsQuorum(view, next) ? { kind: 'change', next } : { kind: 'wait' };
  if (step.kind === 'add') {
    const { nodeId, incarnation } = step;
    return changeTo(withMember(configuration, { nodeId, incarnation, learner: true }));
  }
  const member = configuration.members.find(({ replicaId }) => replicaId === step.replicaId) as GroupMember;
  if (step.kind === 'promote') {
    // A learner that still depends on the archive would need another snapshot if the leader failed.
    const needsArchive = (view.progressOf(member.replicaId) ?? 0) < leader.truncatedThrough;
    if (!isReady(view, member) || needsArchive) return { kind: 'wait' };
    // Invariant `lost-voter-leaves-first`. A fourth voter raises the quorum to three. Beside a lost voter, the shard would then depend on
    // the new replica. The lost voter needs no demotion, because the other voters are a majority with or without the removal.
    const raisesQuorum = configuration.members.filter(({ learner }) => !learner).length % 2 === 1;
    if (raisesQuorum && lost[0] !== undefined) return changeTo(withoutMember(configuration, lost[0].replicaId));
    return changeTo(withChanged(configuration, { ...member, learner: false }));
  }
  if (member.replicaId === leader.replicaId) return { kind: 'transfer-leadership' };
  if (member.learner) return changeTo(withoutMember(configuration, member.replicaId));
  const demotion = changeTo(withChanged(configuration, { ...member, learner: true }));
  if (demotion.kind !== 'change' || lost.includes(member)) return demotion;
  return { kind: 'change-if-equal', next: demotion.next, leaving: member.replicaId };
}

/** Returns the node ids of the other voters that are ready to take over leadership. */
export function successors(view: LeaderView, self: number): NodeId[] {
  return view.configuration.members
    .filter((member) => member.replicaId !== self && !member.learner && isReady(view, member))
    .flatMap(({ nodeId }) => nodeId ?? []);
}
