import type { Applied } from './state/state-machine';

/**
 * Task that a member runs in the background. A task implements only the methods that it needs. To add a task, write its file and pass the
 * task to `BackgroundTasks.add`.
 */
export interface BackgroundTask {
  /** Called after the store commits a batch of commands, before the proposers receive their results. */
  applied?(effects: Applied): void;
  /** Called after a snapshot has replaced the member's state. */
  reloaded?(): void;
  /** Called when this member has learned of a leader, or has lost its leader. */
  leaderChanged?(): void;
  /** Starts the task's leader-only work. */
  lead?(): void;
  /** Stops the task's leader-only work. Has no effect if this member is not the leader. */
  resign?(): void;
  /** Stops the task permanently. `resign` is always called first. */
  stop?(): void;
}

/**
 * Background tasks of one member. Every task receives every event. A task is added where its dependencies are created: most in
 * `coordination-host.ts`, those that use the cluster's metadata in `node.ts` and `start.ts`.
 */
export class BackgroundTasks implements Required<BackgroundTask> {
  private readonly tasks: BackgroundTask[] = [];
  private isLeading = false;

  /** Whether this member is the leader, and therefore runs the leader-only background work. */
  get leads(): boolean {
    return this.isLeading;
  }

  /** Adds tasks. If this member is the leader, also calls `lead` on each new task. */
  add(...tasks: readonly BackgroundTask[]): void {
    this.tasks.push(...tasks);
    if (this.isLeading) for (const task of tasks) task.lead?.();
  }

  applied(effects: Applied): void {
    for (const task of this.tasks) task.applied?.(effects);
  }

  reloaded(): void {
    for (const task of this.tasks) task.reloaded?.();
  }

  leaderChanged(): void {
    for (const task of this.tasks) task.leaderChanged?.();
  }

  lead(): void {
    this.isLeading = true;
    for (const task of this.tasks) task.lead?.();
  }

  resign(): void {
    this.isLeading = false;
    for (const task of this.tasks) task.resign?.();
  }

  stop(): void {
    this.resign();
    for (const task of this.tasks) task.stop?.();
  }
}
