import { invariant, unreachable } from '@synod/invariant';
import { addCounters, type Counters } from './counters';
import type { JobOutcome, MapOutput, SchedulerEffect, SchedulerEvent } from './events';
import type { AttemptId, JobId, WorkerId } from './ids';
import { TaskTable, type Task } from './task-table';

export interface SchedulerOptions {
  readonly job: JobId;
  /** Number of map tasks. Each split of the input has one map task. */
  readonly splits: number;
  /** Number of reduce tasks. Each partition of the keys has one reduce task. */
  readonly partitions: number;
  /** Limit on failed attempts for one task. The whole job fails when a task reaches this limit. Attempts on a lost worker do not count. */
  readonly attemptsMax: number;
  /** Maximum number of times that a map task's output may be lost. Beyond that, a failed fetch fails the job. */
  readonly outputsLostMax: number;
  /** Reports whether a worker is near the data of a split. The scheduler prefers such a worker, but never waits for one (Dean & Ghemawat, §3.4). */
  readonly isLocal?: (split: number, worker: WorkerId) => boolean;
}

/** Progress of a job. */
export type JobPhase = 'mapping' | 'reducing' | 'committing' | 'finished';

/**
 * Scheduler of one job: assigns tasks to workers, and decides which tasks to repeat after a failure. A state machine without I/O.
 * Source: Dean & Ghemawat, "MapReduce", OSDI 2004, §3.2 (master data), §3.3 (worker failure, atomic commit), §3.4 (locality).
 * Differs from the paper:
 * - Reduce tasks start only after all map tasks are completed.
 * - If a reduce attempt cannot fetch a map output, the attempt ends, and the reduce task runs again later.
 * - The output of all reduce tasks becomes visible at once, at the end of the job.
 */
export class JobScheduler {
  private readonly maps: TaskTable;
  private readonly reduces: TaskTable;
  private committing = false;
  private outcome: JobOutcome | undefined;

  constructor(private readonly options: SchedulerOptions) {
    invariant(options.partitions > 0, 'a-job-has-a-partition');
    this.maps = new TaskTable(options.job, 'map', options.splits);
    this.reduces = new TaskTable(options.job, 'reduce', options.partitions);
  }

  get phase(): JobPhase {
    if (this.outcome !== undefined) return 'finished';
    if (this.committing) return 'committing';
    return this.mapsDone ? 'reducing' : 'mapping';
  }

  /** Whether a task is ready to be assigned to a worker. */
  get hasWork(): boolean {
    return this.running && (this.maps.idleCount > 0 || (this.mapsDone && this.reduces.idleCount > 0));
  }

  get mapTasks(): readonly Task[] {
    return this.maps.all();
  }

  get reduceTasks(): readonly Task[] {
    return this.reduces.all();
  }

  get mapsCompleted(): number {
    return this.maps.completedCount;
  }

  get reducesCompleted(): number {
    return this.reduces.completedCount;
  }

  /** Whether a reduce task may still need the outputs of completed map tasks. */
  get outputsNeeded(): boolean {
    return this.running && this.reduces.completedCount < this.reduces.size;
  }

  /** Sums the counters of all tasks. Only each task's last successful attempt counts (Dean & Ghemawat, §4.9). */
  counters(): Counters {
    const sum: Record<string, number> = {};
    for (const task of [...this.maps.all(), ...this.reduces.all()]) addCounters(sum, task.counters);
    return sum;
  }

  step(event: SchedulerEvent): readonly SchedulerEffect[] {
    switch (event.kind) {
      case 'offer':
        return this.assign(event.worker, event.slots);
      case 'worker-lost':
        return this.loseWorker(event.worker);
      case 'attempt-finished':
        return this.finishAttempt(event);
      case 'attempt-failed':
        return this.failAttempt(event);
      case 'fetch-failed':
        return this.failFetch(event);
      case 'output-committed':
        return this.committing ? this.end({ kind: 'succeeded' }) : [];
      case 'output-failed':
        return this.committing ? this.end({ kind: 'failed', reason: event.reason }) : [];
      case 'cancel':
        // The output files are already getting their final names. Cancelling the job now would leave some of them visible.
        return this.committing ? [] : this.end({ kind: 'cancelled', reason: event.reason });
      default:
        return unreachable(event);
    }
  }

  private get running(): boolean {
    return this.outcome === undefined && !this.committing;
  }

  /** Whether all map tasks are completed. Reduce tasks must not start earlier (invariant `reduce-after-all-maps`). */
  private get mapsDone(): boolean {
    return this.maps.completedCount === this.maps.size;
  }

  private assign(worker: WorkerId, slots: number): SchedulerEffect[] {
    const effects: SchedulerEffect[] = [];
    while (this.running && effects.length < slots) {
      const map = this.maps.next((split) => this.options.isLocal?.(split, worker) ?? false);
      const reduce = this.mapsDone ? this.reduces.next(() => false) : undefined;
      if (map !== undefined) {
        effects.push({ kind: 'assign-map', worker, attempt: this.maps.start(map.index, worker), split: map.index });
      } else if (reduce !== undefined) {
        effects.push(this.assignReduce(reduce, worker));
      } else break;
    }
    return effects;
  }

  private assignReduce(reduce: Task, worker: WorkerId): SchedulerEffect {
    const sources: MapOutput[] = [];
    for (const { index, state } of this.maps.all()) {
      invariant(state.phase === 'completed', 'reduce-after-all-maps', () => `map ${index} is ${state.phase}`);
      const bytes = state.result.outputBytes[reduce.index] ?? 0;
      if (bytes > 0) sources.push({ attempt: state.attempt, worker: state.worker, bytes });
    }
    const attempt = this.reduces.start(reduce.index, worker);
    return { kind: 'assign-reduce', worker, attempt, partition: reduce.index, sources };
  }

  /**
   * Reschedules the running tasks of a lost worker (Dean & Ghemawat, §3.3). Also reschedules the worker's completed map tasks if their
   * output is still needed. Completed reduce tasks do not run again.
   */
  private loseWorker(worker: WorkerId): SchedulerEffect[] {
    if (!this.running) return [];
    const outputsNeeded = this.outputsNeeded;
    for (const { index, state } of this.maps.all()) {
      if (state.phase === 'idle' || state.worker !== worker) continue;
      if (state.phase === 'running') this.maps.reset(index, 'interrupted');
      else if (outputsNeeded) this.maps.reset(index, 'output-lost');
    }
    for (const { index, state } of this.reduces.all()) {
      if (state.phase === 'running' && state.worker === worker) this.reduces.reset(index, 'interrupted');
    }
    return [];
  }

  private finishAttempt(event: SchedulerEvent & { kind: 'attempt-finished' }): SchedulerEffect[] {
    const { worker, attempt, result } = event;
    const table = this.runningIn(worker, attempt);
    // The scheduler no longer waits for this attempt. Its output must never become visible, unless the attempt is already committed.
    if (table === undefined) return this.discard(worker, attempt);
    table.complete(this.taskOf(table, attempt).index, attempt, result);
    if (this.reduces.completedCount < this.reduces.size) return [];
    this.committing = true;
    return [{ kind: 'commit-output', parts: this.reduces.all().map(committedAttempt) }];
  }

  private failAttempt(event: SchedulerEvent & { kind: 'attempt-failed' }): SchedulerEffect[] {
    const table = this.runningIn(event.worker, event.attempt);
    if (table === undefined) return [];
    const task = this.taskOf(table, event.attempt);
    table.reset(task.index, 'failed');
    if (!event.fatal && task.failures < this.options.attemptsMax) return [];
    const times = task.failures === 1 ? 'once' : `${task.failures} times`;
    return this.end({ kind: 'failed', reason: `${task.kind} task ${task.index} failed ${times}: ${event.reason}` });
  }

  /** Handles a reduce task's failure to fetch map outputs. Reschedules the reduce task and the affected map tasks. */
  private failFetch(event: SchedulerEvent & { kind: 'fetch-failed' }): SchedulerEffect[] {
    const table = this.runningIn(event.worker, event.attempt);
    if (table === undefined) return [];
    table.reset(this.taskOf(table, event.attempt).index, 'interrupted');
    for (const source of event.sources) {
      const map = this.maps.taskOf(source);
      if (map?.state.phase !== 'completed') continue; // The output is already known to be lost.
      this.maps.reset(map.index, 'output-lost');
      if (map.outputsLost > this.options.outputsLostMax) {
        const reason = `the output of map task ${map.index} was lost ${map.outputsLost} times: ${event.reason}`;
        return this.end({ kind: 'failed', reason });
      }
    }
    return [];
  }

  /** Returns the map or reduce task table for an attempt, or undefined if the worker is no longer running that attempt. */
  private runningIn(worker: WorkerId, attempt: AttemptId): TaskTable | undefined {
    if (!this.running) return undefined;
    return [this.maps, this.reduces].find((table) => {
      const state = table.taskOf(attempt)?.state;
      return state?.phase === 'running' && state.worker === worker;
    });
  }

  private taskOf(table: TaskTable, attempt: AttemptId): Task {
    const task = table.taskOf(attempt);
    invariant(task !== undefined, 'task-exists', () => attempt);
    return task;
  }

  private discard(worker: WorkerId, attempt: AttemptId): SchedulerEffect[] {
    const holder = this.maps.taskOf(attempt) ?? this.reduces.taskOf(attempt);
    // The worker has reported the success of the committed attempt twice. The output of this attempt must stay.
    if (holder?.state.phase === 'completed' && holder.state.worker === worker) return [];
    return [{ kind: 'discard', worker, attempt }];
  }

  private end(outcome: JobOutcome): SchedulerEffect[] {
    if (this.outcome !== undefined) return [];
    const effects: SchedulerEffect[] = [];
    for (const { state } of [...this.maps.all(), ...this.reduces.all()]) {
      if (state.phase === 'running') effects.push({ kind: 'stop', worker: state.worker, attempt: state.attempt });
    }
    this.outcome = outcome;
    return [...effects, { kind: 'finished', outcome }];
  }
}

function committedAttempt(task: Task): AttemptId {
  invariant(task.state.phase === 'completed', 'only-committed-parts-become-visible', () => `reduce ${task.index}`);
  return task.state.attempt;
}
