import { invariant, unreachable } from '@synod/invariant';
import type { JobId, TaskKind } from '../../ids';
import type { Blame, Completion, JobEntry } from '../journal';
import type { JobOutcome, JobPlan, Payloads } from '../model';
import { sizeAt } from '../policies/partition-sizes';
import { SkipTally } from '../policies/skip-tally';
import { type Task, TaskTable } from './task-table';

/** Typical size of a counter in JSON, without its name. */
const COUNTER_VALUE_BYTES = 10;

/** Stage in the life of a job. A job never returns to an earlier stage. */
export type Stage<P extends Payloads> =
  | { readonly kind: 'planning' | 'running' | 'committing' }
  | { readonly kind: 'releasing'; readonly outcome: JobOutcome<P>; readonly decidedMs: number };

/**
 * State of a job, derived from its journal entries. `apply` processes the entries, both in normal operation and during replay after a
 * master failover.
 */
export class JobState<P extends Payloads> {
  readonly id: JobId;
  stage: Stage<P> = { kind: 'planning' };
  plan: JobPlan<P> | undefined;
  maps = new TaskTable<P>('map', []);
  reduces = new TaskTable<P>('reduce', []);
  /** First partition of each reduce task. Empty until every map task has completed at least once. */
  reduceStarts: readonly number[] = [];
  /** Approximate size of each partition, summed over the maps. */
  partitionBytes: number[] = [];
  /**
   * Totals of the job's counters. Only the latest successful attempt of each task contributes (invariant `counters-are-exact`; Dean &
   * Ghemawat, §4.9).
   */
  readonly counters = new Map<string, number>();
  /** Approximate size of the counters in the job's journal entries. */
  counterBytes = 0;
  /** Skipped records that the tasks have listed. */
  readonly skips = new SkipTally();
  /** Number of skips of all tasks. A record that two tasks have skipped is counted twice here. */
  private skipCount = 0;
  /** Number of skips that are listed individually in the results of finished tasks. */
  private listedSkipCount = 0;

  constructor(readonly submitted: JobEntry<P> & { kind: 'submitted' }) {
    this.id = submitted.job;
  }

  /** Whether the job has a reduce phase. Without one, the map tasks write the final output directly, so losing a worker loses no output. */
  get shuffles(): boolean {
    return (this.plan?.partitions ?? 0) > 0;
  }

  /** Number of different records that the job has skipped. */
  get skippedCount(): number {
    return this.skipCount - this.skips.repeatCount;
  }

  /** Number of different records that are listed in the results of finished tasks. */
  get skippedListed(): number {
    return this.listedSkipCount - this.skips.repeatCount;
  }

  table(kind: TaskKind): TaskTable<P> {
    return kind === 'map' ? this.maps : this.reduces;
  }

  apply(entry: JobEntry<P>): void {
    switch (entry.kind) {
      case 'submitted':
        return;
      case 'planned':
        this.plan = entry.plan;
        this.maps = new TaskTable('map', entry.plan.splitBytes);
        this.partitionBytes = new Array<number>(entry.plan.partitions).fill(0);
        this.stage = { kind: 'running' };
        return;
      case 'reduces-planned':
        this.reduceStarts = entry.starts;
        this.reduces = new TaskTable('reduce', entry.bytes);
        return;
      case 'blamed':
        return this.blame(this.table(entry.task).at(entry.index), entry.blame);
      case 'completed':
        return this.complete(this.table(entry.task).at(entry.index), entry.completion);
      case 'commit-begun':
        this.stage = { kind: 'committing' };
        return;
      case 'decided':
        invariant(this.stage.kind !== 'releasing', 'job-outcome-is-final', () => this.id);
        this.stage = { kind: 'releasing', outcome: entry.outcome, decidedMs: entry.atMs };
        return;
      default:
        return unreachable(entry);
    }
  }

  private blame(task: Task<P>, blame: Blame<P>): void {
    const added = blame.skip.slice(task.blame?.skip.length ?? 0);
    this.skipCount += added.length;
    for (const record of added) this.skips.add(record);
    task.blame = blame;
  }

  private complete(task: Task<P>, completion: Completion<P>): void {
    if (task.completion !== undefined) this.addToSums(task.completion, -1);
    this.addToSums(completion, 1);
    this.table(task.kind).complete(task, completion);
  }

  private addToSums({ counters, sizes, skipped, skippedCount }: Completion<P>, sign: 1 | -1): void {
    for (const [name, value] of Object.entries(counters)) {
      this.counters.set(name, (this.counters.get(name) ?? 0) + sign * value);
      this.counterBytes += sign * (name.length + COUNTER_VALUE_BYTES);
    }
    for (let partition = 0; partition < sizes.length; partition++) {
      this.partitionBytes[partition] = (this.partitionBytes[partition] ?? 0) + sign * sizeAt(sizes, partition);
    }
    this.skipCount += sign * skippedCount;
    this.listedSkipCount += sign * skipped.length;
    for (const record of skipped) {
      if (sign === 1) this.skips.add(record);
      else this.skips.remove(record);
    }
  }
}
