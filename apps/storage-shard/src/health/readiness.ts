import type { Cancel, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';

/** Task that reports each change of a node's readiness. A node starts as not ready. */
export class Readiness implements BackgroundTask {
  private isReady = false;
  private cancelCheck: Cancel | undefined;

  /**
   * @param obstacle returns the reason why the node is not ready; undefined if it is ready
   * @param changed receives the result of `obstacle`
   */
  constructor(
    private readonly timers: Timers,
    private readonly obstacle: () => string | undefined,
    private readonly changed: (obstacle: string | undefined) => void,
  ) {}

  start(): void {
    this.tick();
  }

  tick(): void {
    const obstacle = this.obstacle();
    if (this.isReady === (obstacle === undefined)) return;
    this.isReady = !this.isReady;
    this.changed(obstacle);
  }

  leaderChanged(): void {
    // One check serves all elections of a turn, because it reads every shard.
    this.cancelCheck ??= this.timers.after(0, () => {
      this.cancelCheck = undefined;
      this.tick();
    });
  }

  stop(): void {
    this.cancelCheck?.();
  }
}
