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
  /**
   * Last tick at which each shard had a leader. A shard that has never had a leader has no entry, and is reported as leaderless at once.
   */
  private readonly ledAt = new Map<ShardId, number>();
  private ticks = 0;

  constructor(private readonly replicas: ShardReplicas) {}

  tick(): void {
    this.ticks++;
    this.observe();
  }

  hasWork(): boolean {
    return [...this.replicas.groups.keys()].some((shard) => this.ledAt.get(shard) !== this.ticks);
  }

  /** Returns the number of shards without a leader. Ignores the shards in which this node is only a learner. */
  count(): number {
    this.observe();
    const shards = [...this.replicas.groups.keys()];
    return shards.filter((shard) => this.ticks - (this.ledAt.get(shard) ?? -Infinity) > GRACE_TICKS).length;
  }

  private observe(): void {
    for (const [shard, group] of this.replicas.groups)
      if (group.isLearner || group.status().leader !== undefined) this.ledAt.set(shard, this.ticks);
  }
}
