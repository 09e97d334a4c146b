import { initialReport, isSameFolder, type ShardMember, type ShardPlacement, type ShardReport } from '@synod/metadata';
import type { Cancel } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import { groupOf } from '../../state/shard-groups';
import type { TaskNode } from './shard-replicas';

/**
 * Task that creates and erases this node's replicas, so that they match the member lists that the shards publish. Acting on an outdated
 * list is safe, because every list was chosen by Paxos and a removed replica id never becomes a member again.
 */
export class Reconciler implements BackgroundTask {
  private readonly joining = new Set<ShardId>();
  /** Write of the ordered shard's number into the data folder. It precedes the shard's first log record. */
  private recording: Promise<void> | undefined;
  private cancel: Cancel | undefined;

  constructor(private readonly node: TaskNode) {}

  start(): void {
    const { routing } = this.node;
    const reconcileEach = (shards = routing.map.shards): void => {
      for (const shard of shards) if (shard < routing.shardCount) this.reconcile(shard);
    };
    this.cancel = routing.store.onChange(({ shards }) => reconcileEach(shards));
    reconcileEach();
  }

  removed(shard: ShardId): void {
    this.reconcile(shard); // The shard may have come back already, under a new replica id.
  }

  stop(): void {
    this.cancel?.();
    this.cancel = undefined;
  }

  private reconcile(shard: ShardId): void {
    const { routing, replicas, options } = this.node;
    const span = routing.store.spanOf(shard);
    if (span !== undefined)
      this.recording ??= options.recordOrderedShard?.(routing.map.hashedCount).catch(options.failed);
    const report = routing.store.reportOf(shard) ?? (span && initialReport(span));
    if (report === undefined || this.cancel === undefined || this.joining.has(shard)) return;
    const { groups, replication } = replicas;
    if (groups.has(shard)) return replication.leaveIfRemoved(groupOf(shard), report);
    const self = report.members.find((member) => isSameFolder(member, this.node.options));
    if (self === undefined || replication.hasTombstone(groupOf(shard), self.replicaId)) return;
    // Only a learner, or the founder of a new shard, may start without a log. Another voter would have forgotten its promises.
    const isFounder = span?.members.some(({ replicaId }) => replicaId === self.replicaId) === true;
    if (self.learner || isFounder) this.startReplica(report, self).catch(this.node.options.failed);
  }

  private async startReplica({ shard, version, members, highestId }: ShardReport, self: ShardMember): Promise<void> {
    const { routing, replicas } = this.node;
    const placement = routing.placementOf(shard) as ShardPlacement;
    this.joining.add(shard);
    await this.recording;
    await (self.learner ? replicas.join(placement, { version, members, highestId }) : replicas.create(placement));
    this.joining.delete(shard);
    this.reconcile(shard);
  }
}
