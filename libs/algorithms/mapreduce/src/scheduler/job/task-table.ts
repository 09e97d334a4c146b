import { invariant } from '@synod/invariant';
import type { AttemptId, TaskKind, WorkerId } from '../../ids';
import type { Blame, Completion, WorkerName } from '../journal';
import type { Payloads } from '../model';
import { Pace } from '../policies/stragglers';

/** Task attempt that has been assigned to a worker and has not yet reported a result. */
export interface Attempt<P extends Payloads = Payloads> extends WorkerName {
  readonly id: AttemptId;
  readonly task: Task<P>;
  /** Time at which this master assigned the attempt, or adopted it from the previous master. */
  readonly startedMs: number;
  /**
   * Number of attempts that were queued ahead of this attempt when it was assigned to its worker slot. 0 if an earlier master assigned it.
   */
  readonly ahead: number;
  readonly adopted: boolean;
  /** Fraction of the input that the attempt has processed, from 0 to 1. */
  fraction: number;
  /** First progress report that this master received for the attempt, and the time of its arrival. */
  firstSeen?: { readonly fraction: number; readonly atMs: number };
}

/** A map or reduce task: "idle, in-progress, or completed" (Dean & Ghemawat, §3.2). */
export interface Task<P extends Payloads = Payloads> {
  readonly kind: TaskKind;
  readonly index: number;
  readonly inputBytes: number;
  running: readonly Attempt<P>[];
  /**
   * Result of the latest successful attempt. It is kept even if the output is lost, so that the next attempt's result can be compared with
   * it.
   */
  completion: Completion<P> | undefined;
  /** Whether the output of `completion` is available. */
  done: boolean;
  blame: Blame<P> | undefined;
  attempts: number;
  outputsLost: number;
}

/** Table of a job's map tasks or reduce tasks. Its indexes let the scheduler find the next task without a scan. */
export class TaskTable<P extends Payloads> {
  readonly tasks: readonly Task<P>[];
  readonly running = new Map<AttemptId, Attempt<P>>();
  /** Completed tasks, grouped by the worker that ran them. */
  readonly doneBy = new Map<WorkerId, Set<Task<P>>>();
  readonly pace = new Pace();
  /** Stack of tasks to start. Retries are on top, because other work waits for them. May contain tasks that are no longer idle. */
  private readonly pending: Task<P>[];
  private doneCount = 0;

  constructor(
    readonly kind: TaskKind,
    sizes: readonly number[],
  ) {
    this.tasks = sizes.map((inputBytes, index) => ({
      kind,
      index,
      inputBytes,
      running: [],
      completion: undefined,
      done: false,
      blame: undefined,
      attempts: 0,
      outputsLost: 0,
    }));
    // The largest task starts first, so that the job does not end with one long task.
    this.pending = [...this.tasks].sort((a, b) => a.inputBytes - b.inputBytes || b.index - a.index);
  }

  get allDone(): boolean {
    return this.doneCount === this.tasks.length;
  }

  at(index: number): Task<P> {
    const task = this.tasks[index];
    invariant(task !== undefined, 'task-exists', () => `${this.kind} ${index} of ${this.tasks.length}`);
    return task;
  }

  nextIdle(): Task<P> | undefined {
    for (;;) {
      const task = this.pending.at(-1);
      if (task === undefined || (!task.done && task.running.length === 0)) return task;
      this.pending.pop();
    }
  }

  start(attempt: Attempt<P>): void {
    const { task } = attempt;
    invariant(!task.done, 'finished-work-is-kept', () => `${attempt.id} starts, but its task is done`);
    task.attempts++;
    task.running = [...task.running, attempt];
    this.running.set(attempt.id, attempt);
  }

  /** Stops waiting for an attempt. Its task becomes idle, unless the task is done or has another attempt. */
  drop(attempt: Attempt<P>): void {
    const { task } = attempt;
    this.running.delete(attempt.id);
    task.running = task.running.filter((other) => other !== attempt);
    this.pending.push(task);
  }

  complete(task: Task<P>, completion: Completion<P>): void {
    invariant(!task.done, 'one-committed-attempt-per-task', () => `${completion.attempt} is the second`);
    task.completion = completion;
    task.done = true;
    task.attempts = completion.attempts;
    task.outputsLost = completion.outputsLost;
    this.doneCount++;
    this.doneBy.set(completion.worker, (this.doneBy.get(completion.worker) ?? new Set<Task<P>>()).add(task));
  }

  /** Marks a completed task's output as lost, so that the task becomes idle and runs again. */
  loseOutput(task: Task<P>): void {
    const { worker } = completionOf(task);
    const held = this.doneBy.get(worker);
    held?.delete(task);
    if (held?.size === 0) this.doneBy.delete(worker);
    task.done = false;
    task.outputsLost++;
    this.doneCount--;
    this.pending.push(task);
  }
}

/** Returns the result of a task's successful attempt. The task must have completed. */
export function completionOf<P extends Payloads>({ kind, index, done, completion }: Task<P>): Completion<P> {
  invariant(done && completion !== undefined, 'task-is-done', () => `${kind} ${index}`);
  return completion;
}
