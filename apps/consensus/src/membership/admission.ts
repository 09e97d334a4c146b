import type { GroupConfiguration } from '@synod/groups';
import { SynodError } from '@synod/runtime';
import { EtcdError } from '../state/errors';
import type { JoiningReport } from './bootstrap-protocol';
import type { MemberOperation } from './member-changes';
import type { Membership } from './membership';

/** Lets new nodes (with an empty data folder) join the cluster. A node's address must already be in the member list. */
export class Admission {
  constructor(
    private readonly clusterId: string,
    private readonly membership: Membership,
    /** Sends a membership change to the current leader, local or remote. */
    private readonly changeMembers: (operation: MemberOperation) => Promise<GroupConfiguration>,
  ) {}

  /**
   * Admits a joining node.
   * @returns the members of the cluster, including the joining node
   * @throws {SynodError} `failed-precondition` if the list of members has no free entry for the node
   */
  async admit({ nodeId, incarnation, joinsAt }: JoiningReport): Promise<GroupConfiguration> {
    // If the node is already a member, answer without the leader. The members may need this node's vote to elect a leader.
    const { configuration } = this.membership;
    const isAdmitted = configuration.members.some(
      (member) => member.nodeId === nodeId && member.incarnation === incarnation,
    );
    if (isAdmitted) return configuration;
    try {
      return await this.changeMembers({ kind: 'take', address: joinsAt, nodeId, incarnation });
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.code === 'member-not-found') {
        const advice = configuration.members.some((member) => member.nodeId === nodeId)
          ? `${nodeId} is a member at another address; if its machine is lost, run "synod member replace ${nodeId} ${joinsAt}" (with etcdctl: member update)`
          : `add it first with "synod member add ${nodeId} ${joinsAt}", or correct its address in --initial-cluster`;
        throw rejection(`cluster ${this.clusterId} has no place at ${joinsAt} for ${nodeId}: ${advice}`);
      }
      if (error.code === 'member-exists') {
        throw rejection(
          `the place at ${joinsAt}, or the name ${nodeId}, belongs to a member that runs with another data folder: stop one of the two, or give this one a name and a place of its own`,
        );
      }
      throw error;
    }
  }
}

function rejection(message: string): SynodError {
  return new SynodError('failed-precondition', message);
}
