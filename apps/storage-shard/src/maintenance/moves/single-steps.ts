import type { GroupMember, GroupStatus } from '@synod/groups';
import { type LeaderView, withoutMember } from '@synod/membership';
import type { MoveStep } from '@synod/metadata';
import { voters } from '@synod/paxos';
import { changeTo, type MoveAction, nextAction } from './next-action';

/**
 * Returns the action for one step of a replica move below store version 4, where a node may not know joint configurations. The new replica
 * is promoted in one change, and the old voter is demoted in another.
 * @param lost voters that are not expected to return
 */
export function nextSingleAction(
  view: LeaderView,
  leader: GroupStatus,
  step: MoveStep,
  lost: readonly GroupMember[],
): MoveAction {
  if (step.kind !== 'promote') return nextAction(view, leader, step, lost);
  const promotion = nextAction(view, leader, { ...step, replaces: undefined }, []);
  // A fourth voter raises the quorum to three. Beside a lost voter, the shard would then depend on the new replica.
  const raisesQuorum = voters(view.configuration).length % 2 === 1;
  if (promotion.kind === 'wait' || !raisesQuorum || lost[0] === undefined) return promotion;
  return changeTo(view, withoutMember(view.configuration, lost[0].replicaId));
}
