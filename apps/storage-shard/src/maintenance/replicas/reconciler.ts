import { isSameFolder, type ShardReport } from '@synod/metadata';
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
  private cancel: Cancel | undefined;

  constructor(private readonly node: TaskNode) {}

  start(): void {
    const reconcileAll = (): void => {
      for (let shard = 0; shard < this.node.routing.shardCount; shard++) this.reconcile(shard);
    };
    this.cancel = this.node.routing.store.onChange(reconcileAll);
    reconcileAll();
  }

  removed(shard: ShardId): void {
    this.reconcile(shard); // The shard may have come back already, under a new replica id.
  }

  stop(): void {
    this.cancel?.();
    this.cancel = undefined;
  }

  private reconcile(shard: ShardId): void {
    const report = this.node.routing.store.reportOf(shard);
    if (report === undefined || this.cancel === undefined || this.joining.has(shard)) return;
    const { groups, replication } = this.node.replicas;
    if (groups.has(shard)) return replication.leaveIfRemoved(groupOf(shard), report);
    const self = report.members.find((member) => isSameFolder(member, this.node.options));
    // Only a learner may start without a log. A voter would have forgotten its promises.
    if (self?.learner === true && !replication.hasTombstone(groupOf(shard), self.replicaId))
      this.join(report).catch(this.node.options.failed);
  }

  private async join({ shard, version, members, highestId }: ShardReport): Promise<void> {
    this.joining.add(shard);
    await this.node.replicas.join(shard, { version, members, highestId });
    this.joining.delete(shard);
    this.reconcile(shard);
  }
}
