import type { GroupMember, NodeId, ReconfigurableGroup } from '@synod/groups';
import { keepsQuorum, leaderView, type Standing, withChanged, withoutMember } from '@synod/membership';
import type { RequestOf, AnswerTo } from '@synod/messages';
import type { Registration } from '@synod/metadata';
import { hasQuorum } from '@synod/paxos';
import { SynodError } from '@synod/runtime';
import type { BackgroundTask, BackgroundTasks } from '../background-task';
import { successors } from './next-action';
import { type TaskNode, votersOf } from '../replicas/shard-replicas';

type ShardGroup = ReconfigurableGroup<unknown>;

/**
 * Task that takes corrupt replicas out of service. A replica is taken out only if its shard still has a majority without that replica
 * (invariant `withdraws-when-spared`).
 */
export class Withdrawal implements BackgroundTask, Standing {
  /** Reason why this node has stopped serving requests; undefined unless its store was found to be corrupt. */
  obstacle: string | undefined;

  constructor(
    private readonly node: TaskNode & { readonly nodeId: NodeId; readonly tasks: BackgroundTasks },
    private readonly registration: Registration,
  ) {}

  /**
   * Whether each of this node's shards would still have a responsive majority without this node. Shards with a single voter are ignored.
   *
   * Always false until the registry shows this node as corrupt. Without this wait, two corrupt nodes could each count on the other and
   * restart at the same time.
   */
  get canBeSpared(): boolean {
    if (this.node.routing.find('storage-shard', this.node.nodeId)?.corrupt !== true) return false;
    return [...this.node.replicas.groups.values()].every(
      (group) =>
        votersOf(group).length === 1 || hasQuorum(group.configuration, (voter) => this.isResponsiveOther(voter)),
    );
  }

  /** Number of corrupt peers that must restart before this node does. Corrupt nodes restart in the order of their node ids. */
  get position(): number {
    const { replicas, nodeId } = this.node;
    const peers = [...replicas.groups.values()].flatMap((group) => this.responsiveOthers(group));
    return new Set(peers.filter((peer) => peer < nodeId && !this.node.routing.serves(peer))).size;
  }

  /**
   * Makes this node stop serving requests and leading shards, because its store is corrupt. The node's replicas keep voting, because votes
   * depend only on the log.
   */
  begin(corruption: SynodError): void {
    if (this.obstacle !== undefined) return;
    this.obstacle = `the data folder of ${this.node.nodeId} is corrupt: ${corruption.message}`;
    this.registration.update({ corrupt: true });
    this.tick();
    this.node.tasks.wake();
  }

  /** Returns the error for a request that has failed. If the request has met this node's damage, the caller should try a sound replica. */
  explain(error: unknown): unknown {
    if (this.obstacle === undefined || !(error instanceof SynodError) || error.kind !== 'corrupt') return error;
    return new SynodError('outcome-unknown', this.obstacle, { cause: error });
  }

  tick(): void {
    if (this.obstacle !== undefined) for (const group of this.node.replicas.groups.values()) void this.stepDown(group);
  }

  hasWork(): boolean {
    return this.obstacle !== undefined;
  }

  /**
   * Discards the rows of a replica, in a shard that this node leads. For its own replica, the leader transfers leadership instead.
   * @throws {SynodError} `unavailable` if the replica may still use its rows; the caller must retry
   */
  async expel({ shard, replicaId }: RequestOf<'expel'>): Promise<AnswerTo<'expel'>> {
    const group = this.node.replicas.groups.get(shard);
    if (group?.status().replicaId === replicaId) await this.stepDown(group);
    else if (group?.status().role === 'leader' && (await this.discard(group, replicaId))) return { kind: 'expelled' };
    throw new SynodError('unavailable', `${this.node.nodeId} cannot remove replica ${replicaId} of shard ${shard} now`);
  }

  /**
   * Makes a voter replace its rows by this leader's snapshot. The voter keeps its vote, so the shard tolerates as many failures as before
   * (invariant `tolerance-never-drops`). A learner is removed instead.
   */
  private async discard(group: ShardGroup, replicaId: number): Promise<boolean> {
    const { configuration } = group;
    const voter = votersOf(group).find((member) => member.replicaId === replicaId);
    if (voter === undefined) return this.removeLearner(group, replicaId);
    const marked = withChanged(configuration, { ...voter, rebuildAfter: group.status().chosenThrough });
    if ((await group.change(marked)).kind !== 'changed') return false;
    // The voter stops at the first change. It needs a snapshot from later in the log, even if the shard is idle.
    await group.change(withChanged(marked, voter));
    return true;
  }

  /** Removes a learner from a shard. Returns true if the replica is no longer a member. */
  private async removeLearner(group: ShardGroup, replicaId: number): Promise<boolean> {
    if (!group.configuration.members.some((member) => member.replicaId === replicaId)) return true;
    // Without a quorum that has caught up, the change would block the shard's writes.
    const view = leaderView(group, this.node.replicas.replication);
    if (!keepsQuorum(view, group.configuration)) return false;
    return (await group.change(withoutMember(group.configuration, replicaId))).kind === 'changed';
  }

  private async stepDown(group: ShardGroup): Promise<void> {
    if (group.status().role !== 'leader') return;
    const view = leaderView(group, this.node.replicas.replication);
    const successor = successors(view, group.status().replicaId).find((peer) => this.node.routing.serves(peer));
    if (successor !== undefined) await group.transferLeadership(successor);
  }

  private responsiveOthers(group: ShardGroup): NodeId[] {
    return votersOf(group).flatMap((voter) => (this.isResponsiveOther(voter) ? (voter.nodeId ?? []) : []));
  }

  private isResponsiveOther({ nodeId = this.node.nodeId, incarnation }: GroupMember): boolean {
    return nodeId !== this.node.nodeId && this.node.replicas.replication.isResponsive(nodeId, incarnation);
  }
}
