import type { GroupConfiguration, GroupMember, NodeId, ReconfigurableGroup, ReplicaHost } from '@synod/groups';
import { leaderView } from '@synod/membership';
import { afterJoint, hasQuorum, isJoint } from '@synod/paxos';
import { failure } from '../commands/failure';
import { EtcdError } from '../state/errors';
import type { InitialMember } from './bootstrap';
import type { MemberOperation } from './member-changes';
import { CONSENSUS_GROUP } from './bootstrap-protocol';
import { memberNumber } from './member-ids';
import { listedMembers, nextStep } from './replacements';

/** Maximum number of attempts at a membership change. An attempt fails if it loses a race with a concurrent change. */
const CONFLICTS_MAX = 5;

export interface MembershipOptions {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly initialMembers: readonly InitialMember[];
  readonly group: Pick<
    ReconfigurableGroup<unknown>,
    'configuration' | 'status' | 'progressOf' | 'change' | 'established'
  >;
  readonly replicas: Pick<ReplicaHost, 'isResponsive' | 'room' | 'setPeer' | 'forgetPeer'>;
  /** Whether to reject changes that could leave the cluster without a quorum (etcd: strict-reconfig-check). */
  readonly strict: boolean;
}

/** Manages the list of the cluster's members. Only the leader can change the list. */
export class Membership {
  /** Peer addresses of the members, by node id. */
  readonly addresses: Map<NodeId, string>;
  /** Cache for `members`, which every client call reads. */
  private listed: { readonly configuration: GroupConfiguration; readonly members: readonly GroupMember[] } | undefined;

  constructor(private readonly options: MembershipOptions) {
    this.addresses = new Map(options.initialMembers.map(({ nodeId, address }) => [nodeId, address]));
  }

  get configuration(): GroupConfiguration {
    return this.options.group.configuration;
  }

  /** Members as etcd's API shows them, one for each node. */
  get members(): readonly GroupMember[] {
    const { configuration } = this;
    if (this.listed?.configuration !== configuration)
      this.listed = { configuration, members: listedMembers(configuration) };
    return this.listed.members;
  }

  /** Reports whether the leader and a quorum of members have sent a message within the last election timeout. */
  hearsQuorum(leader: NodeId | undefined): boolean {
    const { nodeId: self, replicas } = this.options;
    const isHeard = (nodeId = self): boolean => nodeId === self || replicas.isResponsive(nodeId);
    return leader !== undefined && isHeard(leader) && hasQuorum(this.configuration, ({ nodeId }) => isHeard(nodeId));
  }

  /** Whether the other members can form a majority without this member. */
  get canBeSpared(): boolean {
    const { nodeId: self, replicas } = this.options;
    return hasQuorum(
      this.configuration,
      ({ nodeId = self, incarnation }) => nodeId !== self && replicas.isResponsive(nodeId, incarnation),
    );
  }

  /** Position of this member in the list of members, counted from 0; -1 if this member was removed. */
  get position(): number {
    return this.members.findIndex(({ nodeId }) => nodeId === this.options.nodeId);
  }

  /** Returns the peer address of a member; undefined if it is unknown. */
  peerAddress({ nodeId, address }: GroupMember): string | undefined {
    return address ?? (nodeId === undefined ? undefined : this.addresses.get(nodeId));
  }

  /** Returns a node's member id in etcd's API; 0n if the node is not a member. */
  numberOf(nodeId: NodeId): bigint {
    const found = this.members.find((member) => member.nodeId === nodeId);
    return found === undefined ? 0n : memberNumber(this.options.clusterId, found.replicaId);
  }

  /** Reports whether an etcd member id belongs to a current member. */
  includes(number: bigint): boolean {
    return this.members.some(({ replicaId }) => memberNumber(this.options.clusterId, replicaId) === number);
  }

  /**
   * Returns the last log instance that a member is known to have, and whether that is the whole log. Must be called on the leader.
   * @param number etcd member id
   * @returns undefined if the member is silent or unknown
   */
  progressOf(number: bigint): { readonly instance: number; readonly hasAll: boolean } | undefined {
    const { group, clusterId, nodeId: self } = this.options;
    const member = this.members.find(({ replicaId }) => memberNumber(clusterId, replicaId) === number);
    const { chosenThrough } = group.status();
    if (member?.nodeId === self) return { instance: chosenThrough, hasAll: true };
    if (member === undefined || !this.isHeard(member.nodeId)) return undefined;
    const instance = group.progressOf(member.replicaId) ?? 0;
    return { instance, hasAll: instance >= chosenThrough };
  }

  /**
   * Changes the cluster membership. Must be called on the leader.
   * @returns the new configuration
   * @throws {EtcdError} if the change is not allowed
   * @throws {SynodError} `outcome-unknown` if the change may have taken effect; any other kind means that it did not
   */
  async change(operation: MemberOperation): Promise<GroupConfiguration> {
    const { group, replicas, strict } = this.options;
    for (let conflicts = 0; conflicts < CONFLICTS_MAX;) {
      if (isJoint(group.configuration) && !(await group.established()))
        throw failure({ kind: 'not-leader', leader: undefined });
      const view = {
        ...leaderView(group, replicas),
        addressOf: (member: GroupMember) => this.peerAddress(member),
        strict,
      };
      const { next, isLast } = nextStep(view, operation);
      if (next === view.configuration) return next;
      const result = await group.change(next);
      if (result.kind === 'conflict') conflicts++;
      else if (result.kind !== 'changed') throw failure(result);
      else if (isJoint(next)) return group.established().then(() => afterJoint(next));
      else if (isLast) return next;
    }
    throw new EtcdError('too-many-requests');
  }

  /** Updates the peer addresses that this node uses for messages to the other members. */
  updatePeers(): void {
    const { replicas } = this.options;
    for (const member of this.members) {
      const address = this.peerAddress(member);
      if (member.nodeId === undefined || address === undefined) continue;
      this.addresses.set(member.nodeId, address);
      replicas.setPeer(member.nodeId, address);
    }
    for (const nodeId of this.addresses.keys()) {
      if (this.members.some((member) => member.nodeId === nodeId)) continue;
      this.addresses.delete(nodeId);
      replicas.forgetPeer(nodeId);
    }
  }

  /** Reports whether a member has sent a message within the last election timeout, and is not absent because its disk is full. */
  isHeard(nodeId: NodeId | undefined): boolean {
    const { replicas } = this.options;
    return nodeId !== undefined && replicas.isResponsive(nodeId) && !replicas.room.isAbsent(CONSENSUS_GROUP, nodeId);
  }
}
