import type { Clock } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';

/** Time without an event after which a shard may rest. Its reported load has fallen to zero by then. */
const REST_AFTER_US = 60_000_000;
/** Time after which a resting shard gets one tick, for work that time alone makes due, such as the expiry of a key. */
export const REST_US_MAX = 600_000_000;

/** Shards of a node that its background tasks visit. The other shards rest until a request, a log entry or their metadata touches them. */
export class ActiveShards {
  /** Time of the first tick after each active shard's latest event. */
  private readonly quietSinceUs = new Map<ShardId, number | undefined>();
  /** End of each rest, earliest first. */
  private readonly restsUntilUs = new Map<ShardId, number>();

  constructor(private readonly clock: Pick<Clock, 'monotonicUs'>) {}

  get shards(): ShardId[] {
    return [...this.quietSinceUs.keys()];
  }

  add(shard: ShardId): void {
    this.quietSinceUs.set(shard, undefined);
  }

  remove(shard: ShardId): void {
    this.quietSinceUs.delete(shard);
    this.restsUntilUs.delete(shard);
  }

  /** Records an event. Ignores a shard without a replica on this node. */
  touch(shard: ShardId): void {
    if (this.quietSinceUs.has(shard) || this.restsUntilUs.delete(shard)) this.quietSinceUs.set(shard, undefined);
  }

  touchAll(): void {
    for (const shard of [...this.shards, ...this.restsUntilUs.keys()]) this.touch(shard);
  }

  /** Lets the quiet shards rest unless they are needed, and ends the rests that are over. Called after each tick. */
  update(isNeeded: (shard: ShardId) => boolean): void {
    const nowUs = this.clock.monotonicUs();
    for (const [shard, sinceUs] of this.quietSinceUs) {
      if (sinceUs === undefined) this.quietSinceUs.set(shard, nowUs);
      else if (nowUs - sinceUs >= REST_AFTER_US && !isNeeded(shard)) {
        this.quietSinceUs.delete(shard);
        this.restsUntilUs.set(shard, nowUs + REST_US_MAX);
      }
    }
    for (const [shard, untilUs] of this.restsUntilUs) {
      if (nowUs < untilUs) return;
      this.restsUntilUs.delete(shard);
      this.quietSinceUs.set(shard, -Infinity);
    }
  }
}
