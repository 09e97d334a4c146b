import type { Applied } from './state/state-machine';

/**
 * Task that a member runs in the background. A task implements only the methods that it needs. To add a task, write its file and pass the
 * task to `BackgroundTasks.add`.
 */
export interface BackgroundTask {
  /** Processes the effects of commands that the store has committed. The proposers get their results only after this call. */
  applied?(effects: Applied): void;
  /** Handles a snapshot that has replaced the member's whole state. */
  reloaded?(): void;
  /** Starts the part of the task that runs only on the leader. */
  lead?(): void;
  /** Ends the part of the task that runs only on the leader. Has no effect if this member does not lead. */
  resign?(): void;
  /** Stops the task permanently. `resign` is always called first. */
  stop?(): void;
}

/** Background tasks of one member. Every task receives every event. */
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
