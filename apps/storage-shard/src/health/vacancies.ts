import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { ShardReplicas } from '../replicas/shard-replicas';

/** Number of ticks (two seconds) before a shard without a leader is reported. A short gap is normal during every leadership transfer. */
const GRACE_TICKS = 4;

/** Task that finds the shards that lack a leader for longer than an election takes. */
export class Vacancies implements BackgroundTask {
  /** Last tick at which each shard had a leader. A shard that has never had a leader has no entry, and gets no grace period. */
  private readonly ledAt = new Map<ShardId, number>();
  private ticks = 0;

  constructor(private readonly replicas: ShardReplicas) {}

  tick(): void {
    this.ticks++;
    this.observe();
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
