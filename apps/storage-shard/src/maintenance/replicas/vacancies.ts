import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { ShardReplicas } from './shard-replicas';

/**
 * Number of ticks for which a shard may be leaderless before it is reported; equal to two seconds. A shard is briefly leaderless during
 * every leadership transfer.
 */
const GRACE_TICKS = 4;

/** Task that detects shards that have been leaderless for longer than a normal election. */
export class Vacancies implements BackgroundTask {
  /** Number of ticks since each shard had a leader. A shard that has never had a leader has no entry, and is reported as leaderless at once. */
  private readonly vacantTicks = new Map<ShardId, number>();

  constructor(private readonly replicas: ShardReplicas) {}

  tick(): void {
    for (const shard of this.replicas.active()) this.vacantTicks.set(shard, this.ticksOf(shard) + 1);
    this.observe();
  }

  hasWork(): boolean {
    return this.replicas.active().some((shard) => this.needs(shard));
  }

  needs(shard: ShardId): boolean {
    return this.ticksOf(shard) > 0;
  }

  /** Returns the number of shards without a leader. Ignores the shards in which this node is only a learner. */
  count(): number {
    this.observe();
    return this.replicas.active().filter((shard) => this.ticksOf(shard) > GRACE_TICKS).length;
  }

  /** Returns the number of those shards of whose voters this node hears no majority. The others may have a leader beyond a broken link. */
  countWithoutMajority(): number {
    this.observe();
    return this.replicas.active().filter((shard) => this.ticksOf(shard) > GRACE_TICKS && !this.hearsMajority(shard))
      .length;
  }

  private hearsMajority(shard: ShardId): boolean {
    const group = this.replicas.groups.get(shard);
    if (group === undefined) return false;
    const self = group.status().replicaId;
    const voters = group.configuration.members.filter(({ learner }) => !learner);
    const heard = voters.filter(
      ({ replicaId, nodeId = '', incarnation }) =>
        replicaId === self || this.replicas.replication.isResponsive(nodeId, incarnation),
    );
    return 2 * heard.length > voters.length;
  }

  private ticksOf(shard: ShardId): number {
    return this.vacantTicks.get(shard) ?? Infinity;
  }

  private observe(): void {
    for (const shard of this.replicas.active()) {
      const group = this.replicas.groups.get(shard);
      if (group?.isLearner === true || group?.status().leader !== undefined) this.vacantTicks.set(shard, 0);
    }
  }
}
