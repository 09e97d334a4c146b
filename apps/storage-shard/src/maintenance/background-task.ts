import { type Clock, Ticker, type Timers } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import { ActiveShards } from './active-shards';

/** Interval between two calls of `BackgroundTask.tick` while the node has work. */
const TICK_US = 500_000;
/** Interval on a node without work. These ticks notice changes that no event reports, such as another program filling the disk. */
export const IDLE_TICK_US = 5_000_000;
/** Number of ticks at the short interval after each event. One step of a task often enables the next, without a further event. */
const TICKS_AFTER_EVENT = 6;

/** Task that a storage node runs in the background. A task implements only the methods that it needs. */
export interface BackgroundTask {
  /** Called once, after the replicas on the node's disk have started. */
  start?(): void;
  /** Called twice a second after an event and while any task has work. Otherwise called every `IDLE_TICK_US`. */
  tick?(): void;
  /** Reports whether the task needs another tick sooner than `IDLE_TICK_US`, even if no event occurs. Called after `tick`. */
  hasWork?(): boolean;
  /** Reports whether the task has unfinished work for a shard, which must therefore stay active. Called after `tick`. */
  needs?(shard: ShardId): boolean;
  /** Called when the node's replica of a shard has learned of a leader, or has lost its leader. */
  leaderChanged?(shard: ShardId): void;
  /** Called when the node's replica of a shard becomes ready to lead, or loses leadership. */
  leadershipChanged?(shard: ShardId): void;
  /** Called after the node's replica of a shard has applied a change of members. */
  configurationChanged?(shard: ShardId): void;
  /** Called after the node's replica of a shard has stopped for good. */
  removed?(shard: ShardId): void;
  /** Stops the task permanently. May be called without `start`. */
  stop?(): void;
}

/** Background tasks of one storage node. Every task receives every event. */
export class BackgroundTasks {
  readonly active: ActiveShards;
  private readonly tasks: BackgroundTask[] = [];
  /** Source of ticks; undefined before `start`. */
  private ticker: Ticker | undefined;
  private ticksLeft = 0;

  constructor(private readonly ports: { readonly clock: Clock; readonly timers: Timers }) {
    this.active = new ActiveShards(ports.clock);
  }

  add(...tasks: readonly BackgroundTask[]): void {
    this.tasks.push(...tasks);
  }

  start(): void {
    this.ticker = new Ticker(this.ports, { busyUs: TICK_US, idleUs: IDLE_TICK_US }, () => this.tick());
    this.wake();
    for (const task of this.tasks) task.start?.();
  }

  /** Reports an event that may give a task work, such as an applied log entry or a change of the cluster's metadata. */
  wake(): void {
    this.ticksLeft = TICKS_AFTER_EVENT;
    this.ticker?.wake();
  }

  /** Passes an event of a shard to every task. */
  notify(event: 'leaderChanged' | 'leadershipChanged' | 'configurationChanged' | 'removed', shard: ShardId): void {
    this.active.touch(shard);
    this.wake();
    for (const task of this.tasks) task[event]?.(shard);
  }

  stop(): void {
    this.ticker?.stop();
    for (const task of this.tasks.splice(0)) task.stop?.();
  }

  private tick(): boolean {
    for (const task of this.tasks) task.tick?.();
    this.active.update((shard) => this.tasks.some((task) => task.needs?.(shard) === true));
    return --this.ticksLeft > 0 || this.tasks.some((task) => task.hasWork?.() === true);
  }
}
