import type { Clock } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';

/** Time for which a commit vouches for its shards. */
const TRUST_US = 2_000_000;

/** Knows the shards that have just taken part in a commit. A write that needs any other shard could keep its whole group waiting. */
export class AnsweringShards {
  private readonly trustedUntilUs = new Map<ShardId, number>();

  constructor(private readonly clock: Clock) {}

  includes(shards: readonly ShardId[]): boolean {
    const nowUs = this.clock.monotonicUs();
    return shards.every((shard) => nowUs < (this.trustedUntilUs.get(shard) ?? -Infinity));
  }

  /** Ends the trust in shards after `withinUs`, unless they answer. */
  asked(shards: Iterable<ShardId>, withinUs: number): void {
    const dueUs = this.clock.monotonicUs() + withinUs;
    for (const shard of shards)
      if (dueUs < (this.trustedUntilUs.get(shard) ?? -Infinity)) this.trustedUntilUs.set(shard, dueUs);
  }

  answered(shards: Iterable<ShardId>): void {
    const untilUs = this.clock.monotonicUs() + TRUST_US;
    for (const shard of shards) this.trustedUntilUs.set(shard, untilUs);
  }
}
