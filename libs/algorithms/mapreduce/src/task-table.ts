import { invariant } from '@synod/invariant';
import type { Counters } from './counters';
import { attemptId, type AttemptId, type JobId, type TaskKind, type WorkerId } from './ids';

/** Result of a successful attempt. */
export interface AttemptResult {
  readonly counters: Counters;
  /**
   * Output sizes in bytes. A map attempt reports one size for each partition. A reduce attempt reports the size of its output file as the
   * only element.
   */
  readonly outputBytes: readonly number[];
}

/** State of a task: "idle, in-progress, or completed" (Dean & Ghemawat, "MapReduce", OSDI 2004, §3.2). */
export type TaskState =
  | { readonly phase: 'idle' }
  | { readonly phase: 'running'; readonly attempt: AttemptId; readonly worker: WorkerId }
  | {
      readonly phase: 'completed';
      /** Id of the committed attempt. A task has at most one committed attempt (invariant `one-committed-attempt-per-task`). */
      readonly attempt: AttemptId;
      readonly worker: WorkerId;
      readonly result: AttemptResult;
    };

export interface Task {
  readonly kind: TaskKind;
  readonly index: number;
  readonly state: TaskState;
  /** Number of attempts at this task that have started. */
  readonly attempts: number;
  /** Number of attempts that failed because of an error in the task itself. */
  readonly failures: number;
  /** Number of times that the task's completed output was lost. */
  readonly outputsLost: number;
  /** Counters of the last successful attempt. */
  readonly counters: Counters;
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** Maximum number of tasks to examine in the search for a data-local task. */
const LOCALITY_WINDOW = 64;

/** Table of all map tasks or all reduce tasks of a job. Only this class changes the state of a task. */
export class TaskTable {
  private readonly tasks: Mutable<Task>[];
  /** Tasks that have never been attempted, in index order. */
  private readonly untried = new Set<Mutable<Task>>();
  /** Idle tasks that must run again. They are assigned first, because other tasks already wait for them. */
  private readonly retries = new Set<Mutable<Task>>();
  private readonly byAttempt = new Map<AttemptId, Mutable<Task>>();
  private completed = 0;

  constructor(
    private readonly job: JobId,
    readonly kind: TaskKind,
    readonly size: number,
  ) {
    this.tasks = Array.from({ length: size }, (_, index) => newTask(kind, index));
    for (const task of this.tasks) this.untried.add(task);
  }

  get completedCount(): number {
    return this.completed;
  }

  get idleCount(): number {
    return this.untried.size + this.retries.size;
  }

  all(): readonly Task[] {
    return this.tasks;
  }

  /** Returns the task of an attempt that is running or committed. Returns `undefined` for any other attempt. */
  taskOf(attempt: AttemptId): Task | undefined {
    return this.byAttempt.get(attempt);
  }

  /** Returns the next idle task for a worker. Prefers tasks that must run again, then tasks whose input is near the worker. */
  next(isLocal: (index: number) => boolean): Task | undefined {
    for (const task of this.retries) return task;
    let seen = 0;
    for (const task of this.untried) {
      if (isLocal(task.index)) return task;
      if (++seen === LOCALITY_WINDOW) break;
    }
    for (const task of this.untried) return task;
    return undefined;
  }

  start(index: number, worker: WorkerId): AttemptId {
    const task = this.at(index);
    invariant(
      task.state.phase === 'idle',
      'only-idle-tasks-start',
      () => `${this.kind} ${index} is ${task.state.phase}`,
    );
    this.leave(task);
    task.attempts++;
    const attempt = attemptId(this.job, this.kind, index, task.attempts);
    task.state = { phase: 'running', attempt, worker };
    this.byAttempt.set(attempt, task);
    return attempt;
  }

  complete(index: number, attempt: AttemptId, result: AttemptResult): void {
    const task = this.at(index);
    const { state } = task;
    invariant(
      state.phase === 'running' && state.attempt === attempt,
      'one-committed-attempt-per-task',
      () => `${attempt} commits while ${this.kind} ${index} is ${JSON.stringify(state)}`,
    );
    task.state = { phase: 'completed', attempt, worker: state.worker, result };
    task.counters = result.counters;
    this.completed++;
  }

  /** Makes a task idle again, so that a new attempt can run. */
  reset(index: number, cause: 'failed' | 'interrupted' | 'output-lost'): void {
    const task = this.at(index);
    invariant(
      task.state.phase === (cause === 'output-lost' ? 'completed' : 'running'),
      'tasks-are-reset-from-the-state-that-was-lost',
      () => `${this.kind} ${index} is ${task.state.phase}, ${cause}`,
    );
    this.leave(task);
    task.state = { phase: 'idle' };
    this.retries.add(task);
    if (cause === 'failed') task.failures++;
    if (cause === 'output-lost') task.outputsLost++;
  }

  private leave(task: Mutable<Task>): void {
    this.untried.delete(task);
    this.retries.delete(task);
    if (task.state.phase === 'completed') this.completed--;
    if (task.state.phase !== 'idle') this.byAttempt.delete(task.state.attempt);
  }

  private at(index: number): Mutable<Task> {
    const task = this.tasks[index];
    invariant(task !== undefined, 'task-exists', () => `${this.kind} ${index} of ${this.size}`);
    return task;
  }
}

function newTask(kind: TaskKind, index: number): Mutable<Task> {
  return { kind, index, state: { phase: 'idle' }, attempts: 0, failures: 0, outputsLost: 0, counters: {} };
}
