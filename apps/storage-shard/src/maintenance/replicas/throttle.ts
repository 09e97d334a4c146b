import type { Routing } from '@synod/routing';
import { isSameFolder } from '@synod/metadata';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { StorageNodeOptions } from '../node-options';

/** Maximum time for which a throttled snapshot transfer sleeps before it checks whether the settings have changed. */
const RECHECK_US = 250_000;
/**
 * Allowed burst size, expressed as the time needed to copy the burst at the full rate. Bursts let a snapshot transfer make up for the time
 * that it loses to network round trips. Without them, the transfer would never reach the allowed rate.
 */
const BURST_US = 100_000;

/**
 * Leaky-bucket rate limiter for the snapshots that this node's learners receive. Snapshots for voters are never limited, because a shard
 * may need those voters for a quorum.
 */
export class Throttle implements BackgroundTask {
  /** Number of bytes received in excess of the rate limit. */
  private excessBytes = 0;
  private leakedAtUs = 0;
  private stopped = false;

  constructor(
    private readonly options: Pick<StorageNodeOptions, 'nodeId' | 'incarnation' | 'ports'>,
    private readonly routing: Routing,
  ) {}

  /** Counts received bytes of a shard's snapshot, and waits until the transfer may continue. */
  async pace(shard: ShardId, bytes: number): Promise<void> {
    this.leak();
    if (this.isLearner(shard)) this.excessBytes += bytes;
    while (!this.stopped && this.isLearner(shard)) {
      const { paused, moveBytesPerSecond } = this.routing.store.settings;
      const waitUs = paused ? Infinity : Math.ceil((this.excessBytes / moveBytesPerSecond) * 1e6) - BURST_US;
      if (waitUs <= 0) return;
      await new Promise<void>((resolve) => this.options.ports.timers.after(Math.min(waitUs, RECHECK_US), resolve));
      // Do not wait again for bytes that arrived meanwhile. Another transfer could otherwise starve this transfer.
      if (waitUs <= RECHECK_US) return;
      this.leak();
    }
  }

  /** Returns the rate limit for a shard's snapshot, in bytes per second. */
  limitOf(shard: ShardId): number {
    return this.isLearner(shard) ? this.routing.store.settings.moveBytesPerSecond : Infinity;
  }

  stop(): void {
    this.stopped = true;
  }

  private leak(): void {
    const nowUs = this.options.ports.clock.monotonicUs();
    const leaked = ((nowUs - this.leakedAtUs) / 1e6) * this.routing.store.settings.moveBytesPerSecond;
    this.excessBytes = Math.max(0, this.excessBytes - leaked);
    this.leakedAtUs = nowUs;
  }

  private isLearner(shard: ShardId): boolean {
    return this.routing.reportOf(shard)?.members.find((member) => isSameFolder(member, this.options))?.learner === true;
  }
}
