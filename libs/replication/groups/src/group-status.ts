import type { Replica, ReplicaId } from '@synod/paxos';
import type { GroupConfiguration, GroupMember, GroupOptions, GroupStatus, Member, NodeId } from './api';
import type { GroupState } from './disk/group-states';

/** Inputs from which a group's status is computed. */
export interface StatusSource {
  readonly bootstrap: GroupOptions<unknown>['bootstrap'];
  readonly self: Member;
  readonly replica: Replica;
  readonly state: GroupState;
  nodeOf(replicaId: ReplicaId): NodeId | undefined;
}

/** Status of a group. The `leader` and `members` fields are computed lazily. */
export class HostedGroupStatus implements GroupStatus {
  readonly group: GroupStatus['group'];
  readonly replicaId: GroupStatus['replicaId'];
  readonly role: GroupStatus['role'];
  readonly promised: GroupStatus['promised'];
  readonly chosenThrough: GroupStatus['chosenThrough'];
  readonly appliedThrough: GroupStatus['appliedThrough'];
  readonly truncatedThrough: GroupStatus['truncatedThrough'];
  readonly snapshotThrough: GroupStatus['snapshotThrough'];
  private readonly leaderBallot: Replica['leaderBallot'];
  private readonly configuration: GroupConfiguration;

  constructor(private readonly hosted: StatusSource) {
    const { bootstrap, self, replica, state } = hosted;
    this.group = bootstrap.group;
    this.replicaId = self.replicaId;
    this.role = replica.role;
    this.promised = replica.promised;
    this.chosenThrough = replica.chosenThrough;
    this.appliedThrough = state.appliedThrough;
    this.truncatedThrough = replica.truncatedThrough;
    this.snapshotThrough = state.snapshotThrough;
    this.leaderBallot = replica.leaderBallot;
    this.configuration = replica.configuration;
  }

  get leader(): NodeId | undefined {
    return this.leaderBallot && this.hosted.nodeOf(this.leaderBallot.replica);
  }

  get members(): readonly Member[] {
    const taken = this.configuration.members.filter(isTaken);
    return taken.filter((member) => taken.findLast(({ nodeId }) => nodeId === member.nodeId) === member);
  }
}

function isTaken(member: GroupMember): member is GroupMember & Member {
  return member.nodeId !== undefined && member.incarnation !== undefined;
}
