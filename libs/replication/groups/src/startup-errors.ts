import { SynodError } from '@synod/runtime';
import type { GroupId, NodeId } from './api';
import type { RecoveredState } from './options';

/** Error for a data folder whose log or store has lost records. */
export class LostData extends SynodError {}

/**
 * Returns the error for a node that has lost its log. Such a node must not vote, because it may have forgotten Paxos promises.
 * @param evidence description of how the loss was detected; the error message starts with this text
 */
export function lostLogError(evidence: string): SynodError {
  return new LostData(
    'failed-precondition',
    `${evidence}, but the write-ahead log has no record of it; restore the whole data folder, because a node without its log must not vote`,
  );
}

/** Returns the error for a node whose store is missing or does not match the node's log. */
export function lostStoreError(group: GroupId, { truncatedThrough, appliedThrough }: RecoveredState): SynodError {
  return new LostData(
    'corrupt',
    `the log of group ${group} begins after instance ${truncatedThrough}, but the store ends at instance ${appliedThrough}; restore the whole data folder`,
  );
}

/** Returns the error for a node that starts with the wrong data folder. */
export function wrongDataFolderError(group: GroupId, nodeId: NodeId, incarnation: string): SynodError {
  return new SynodError(
    'failed-precondition',
    `group ${group} has no replica on node ${nodeId} with data folder ${incarnation}; restore the folder that held the replica, because a node without its log must not vote`,
  );
}

/** Returns the error for a group whose initial members differ from those in the log. */
export function otherInitialMembersError(group: GroupId): SynodError {
  return new SynodError(
    'failed-precondition',
    `the log of this node knows group ${group} with other initial members; check the cluster id`,
  );
}
