import type { Cancel, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../maintenance/background-task';

/** Task that checks the node's readiness as soon as it may have changed. */
export class ReadinessChecks implements BackgroundTask {
  private cancelCheck: Cancel | undefined;

  constructor(
    private readonly timers: Timers,
    private readonly check: () => void,
  ) {}

  start(): void {
    this.check();
  }

  tick(): void {
    this.check();
  }

  leaderChanged(): void {
    // One check serves all elections of an event-loop turn, because it reads every shard.
    this.cancelCheck ??= this.timers.after(0, () => {
      this.cancelCheck = undefined;
      this.check();
    });
  }

  stop(): void {
    this.cancelCheck?.();
  }
}
