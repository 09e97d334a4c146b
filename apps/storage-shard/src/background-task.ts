import type { Cancel, Timers } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';

/** Interval between two calls of `BackgroundTask.tick`. */
const TICK_US = 500_000;

/** Task that a storage node runs in the background. A task implements only the methods that it needs. */
export interface BackgroundTask {
  /** Called once, after the replicas on the node's disk have started. */
  start?(): void;
  /** Called twice a second. */
  tick?(): void;
  /** Called when the node's replica of a shard becomes ready to lead, or loses leadership. */
  leadershipChanged?(shard: ShardId, leads: boolean): void;
  /** Called after the node's replica of a shard has applied a change of members. */
  configurationChanged?(shard: ShardId): void;
  /** Called after the node's replica of a shard has stopped for good. */
  removed?(shard: ShardId): void;
  /** Stops the task permanently. May be called without `start`. */
  stop?(): void;
}

/** Background tasks of one storage node. Every task receives every event. */
export class BackgroundTasks {
  private readonly tasks: BackgroundTask[] = [];
  private cancelTick: Cancel | undefined;

  constructor(private readonly timers: Timers) {}

  add(...tasks: readonly BackgroundTask[]): void {
    this.tasks.push(...tasks);
  }

  start(): void {
    this.tickLater();
    for (const task of this.tasks) task.start?.();
  }

  leadershipChanged(shard: ShardId, leads: boolean): void {
    for (const task of this.tasks) task.leadershipChanged?.(shard, leads);
  }

  configurationChanged(shard: ShardId): void {
    for (const task of this.tasks) task.configurationChanged?.(shard);
  }

  removed(shard: ShardId): void {
    for (const task of this.tasks) task.removed?.(shard);
  }

  stop(): void {
    this.cancelTick?.();
    for (const task of this.tasks.splice(0)) task.stop?.();
  }

  private tickLater(): void {
    this.cancelTick = this.timers.after(TICK_US, () => {
      this.tickLater();
      for (const task of this.tasks) task.tick?.();
    });
  }
}
