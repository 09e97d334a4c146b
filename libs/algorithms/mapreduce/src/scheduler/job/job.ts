import { invariant, unreachable } from '@synod/invariant';
import type { WorkerId } from '../../ids';
import { parseAttemptId } from '../attempt-id';
import type { JobEntry } from '../journal';
import type { JobOutcome, JobPlan, Payloads } from '../model';
import type { EffectQueue } from '../effect-queue';
import { joinPartitions } from '../policies/partition-sizes';
import { Penalties } from '../policies/penalties';
import type { Roster, Worker } from '../roster';
import type { MachineFault } from '../views';
import { absentColumnReason, shownCounters } from './absent-columns';
import type { JobState } from './job-state';
import { completionOf, type TaskTable } from './task-table';

/** Parts of the scheduler that all jobs share. */
export interface Context<P extends Payloads> {
  readonly epoch: number;
  readonly effects: EffectQueue<P>;
  readonly roster: Roster<P>;
  readonly describeSplit: (input: P['input'], index: number) => string;
  /** Sequence number of the latest attempt that this master has assigned. */
  counter: number;
  nowMs: number;
}

/** Number of recent machine faults that the view of a job shows. */
const FAULTS_KEPT = 8;
/** Maximum number of counters in a job, including built-in counters. The master checks the total, because an executor sees only one task. */
const COUNTERS_MAX = 128;

/**
 * State machine of an unfinished job. Each stage change is made durable in the journal before the host starts that stage's work.
 *
 *   planning → running → committing → releasing
 *       └─────────┴── failed, cancelled ───┘
 */
export class Job<P extends Payloads> {
  readonly penalties = new Penalties();
  readonly faults: MachineFault[] = [];
  /** Workers that may hold attempts or files of the job. */
  readonly involved = new Set<WorkerId>();
  faultCount = 0;
  backupCount = 0;
  /** Number of pending journal writes that block each kind of work. The kinds are new map attempts, new reduce attempts and the shuffle. */
  private readonly blockers = { map: 0, reduce: 0, shuffle: 0 };
  /** State of the job's final output. Tasks that write this output start only once it is open (invariant `output-opens-before-use`). */
  private output: 'closed' | 'opening' | 'open' = 'closed';

  constructor(
    readonly state: JobState<P>,
    readonly context: Context<P>,
    private readonly origin: 'submitted' | 'inherited',
  ) {}

  get owner(): string {
    return this.state.submitted.owner;
  }

  get running(): boolean {
    return this.state.stage.kind === 'running';
  }

  get runningCount(): number {
    return this.state.maps.running.size + this.state.reduces.running.size;
  }

  /** Number of planned tasks. Reduces that are planned by size count as one, so that a job does not fall back when its maps end. */
  get taskCount(): number {
    const { maps, plan, shuffles } = this.state;
    if (plan === undefined || !shuffles) return maps.tasks.length;
    return maps.tasks.length + (plan.reduceStarts === 'by-size' ? 1 : plan.reduceStarts.length);
  }

  /** Returns the task table (maps or reduces) from which tasks may start now. Returns undefined if the job must wait. */
  startable(): TaskTable<P> | undefined {
    const { maps, reduces, plan, shuffles } = this.state;
    const { roster } = this.context;
    if (!this.running || (this.origin === 'inherited' && roster.adopting)) return undefined;
    const writesOutput = !shuffles || maps.allDone;
    if (writesOutput && this.output !== 'open') return undefined;
    if (!maps.allDone)
      return this.blockers.map === 0 && maps.running.size < (plan?.mapsRunningMax ?? Infinity) ? maps : undefined;
    for (const holder of maps.doneBy.keys()) if (!roster.connected.has(holder)) return undefined;
    if (this.blockers.shuffle > 0 && plan?.earlyReduce !== true) return undefined;
    return this.blockers.reduce === 0 ? reduces : undefined;
  }

  /** Returns the workers that may get the job's next task. */
  eligible(workers: readonly Worker[]): readonly Worker[] {
    const { maps } = this.state;
    const healthy = this.penalties.eligible(workers, this.context.nowMs);
    const early = maps.allDone && this.blockers.shuffle > 0;
    // The next master can adopt an early reduce only if the same registration brings the map's report (invariant `finished-work-is-kept`).
    return early ? healthy.filter(({ worker }) => maps.doneBy.has(worker)) : healthy;
  }

  /** Applies a journal entry to the job's state, and writes the entry to the journal. */
  record(entry: JobEntry<P>): void {
    const { effects } = this.context;
    this.state.apply(entry);
    effects.put(entry);
    // The next master adopts running attempts, so that master must know every entry from which an assignment was made.
    const blocked = dependentTasks(entry);
    if (blocked === undefined) return;
    this.blockers[blocked]++;
    effects.whenDurable(() => this.blockers[blocked]--);
  }

  planned(plan: JobPlan<P>): void {
    invariant(
      plan.earlyReduce !== true || (plan.splitBytes.length === 1 && plan.partitions === 1),
      'finished-work-is-kept',
    );
    this.record({ kind: 'planned', job: this.state.id, plan });
    this.proceed();
  }

  opened(): void {
    this.output = 'open';
    this.proceed();
  }

  decide(outcome: JobOutcome<P>): void {
    this.record({ kind: 'decided', job: this.state.id, outcome, atMs: this.context.nowMs });
    this.proceed();
  }

  cancel(reason: string): void {
    // After the commit has begun, the output may already be visible.
    if (this.running || this.state.stage.kind === 'planning') this.decide({ kind: 'cancelled', reason });
  }

  /** Starts the work of the job's current stage. Called after each stage change, after each finished task, and after a master failover. */
  proceed(): void {
    const { id: job, stage, shuffles, maps, reduces } = this.state;
    const { effects } = this.context;
    switch (stage.kind) {
      case 'planning':
        return effects.emitWhenDurable({ kind: 'plan', job });
      case 'running':
        if (this.output === 'closed') this.open();
        return this.endPhaseIfDone();
      case 'committing': {
        const parts = (shuffles ? reduces : maps).tasks.map((task) => completionOf(task).attempt);
        return effects.emitWhenDurable({ kind: 'commit', job, parts });
      }
      case 'releasing':
        return effects.whenDurable(() => this.release());
      default:
        return unreachable(stage);
    }
  }

  noteFault(node: string, reason: string): void {
    this.faultCount++;
    if (this.faults.push({ node, reason, atMs: this.context.nowMs }) > FAULTS_KEPT) this.faults.shift();
  }

  /**
   * Asks the host to open the job's output once the job is durable in the journal. If the output were opened earlier and the master
   * crashed, the next master would not know the job and would never clean up its output.
   */
  private open(): void {
    this.output = 'opening';
    this.context.effects.emitWhenDurable({ kind: 'open', job: this.state.id });
  }

  private endPhaseIfDone(): void {
    const { id: job, shuffles, maps, reduces, skippedCount, counters, plan } = this.state;
    if (plan === undefined) return;
    const shown = counters.size > COUNTERS_MAX ? Object.keys(shownCounters(counters)) : [];
    // No reduce may run after a wrong name, because a reduce writes into the store before the commit.
    const absence = maps.allDone && reduces.tasks.length === 0 ? absentColumnReason(counters) : undefined;
    if (skippedCount > plan.skipsMax) {
      const reason = `user code failed on ${skippedCount} records, but the job may skip at most ${plan.skipsMax}`;
      this.decide({ kind: 'failed', cause: 'too-many-skips', reason });
    } else if (absence !== undefined) {
      this.decide({ kind: 'failed', cause: 'input', reason: absence });
    } else if (shown.length > COUNTERS_MAX) {
      const example = JSON.stringify(shown.at(-1));
      const reason = `the job has more than ${COUNTERS_MAX} counters, such as ${example}; to count by a value of the data, emit the value as a key`;
      this.decide({ kind: 'failed', cause: 'user', reason });
    } else if (shuffles && reduces.tasks.length === 0) {
      if (maps.allDone) this.planReduces(plan);
    } else if ((shuffles ? reduces : maps).allDone && this.output === 'open') {
      this.record({ kind: 'commit-begun', job });
      this.proceed();
    }
  }

  private planReduces({ reduceStarts }: JobPlan<P>): void {
    const { id: job, partitionBytes } = this.state;
    const { roster } = this.context;
    // A new master does not yet know the slots of its workers.
    const slots = Math.max(1, roster.slots, roster.names().length);
    const starts = reduceStarts === 'by-size' ? joinPartitions(partitionBytes, slots) : reduceStarts;
    const bytes = starts.map((start, task) => partitionBytes.slice(start, starts[task + 1]).reduce((a, b) => a + b, 0));
    this.record({ kind: 'reduces-planned', job, starts, bytes });
  }

  private release(): void {
    const { id: job, maps, reduces } = this.state;
    const { effects, roster } = this.context;
    for (const table of [maps, reduces]) for (const attempt of table.running.values()) table.drop(attempt);
    for (const { worker, busy } of roster.connected.values()) {
      for (const attempt of busy) if (parseAttemptId(attempt)?.job === job) busy.delete(attempt);
      if (this.involved.has(worker)) effects.emit({ kind: 'forget-job', worker, job });
    }
    effects.emit({ kind: 'release', job });
  }
}

/** Returns the kind of work (map, reduce or shuffle) that must wait until a journal entry is durable, if any. */
function dependentTasks(entry: JobEntry): 'map' | 'reduce' | 'shuffle' | undefined {
  if (entry.kind === 'planned') return 'map';
  if (entry.kind === 'blamed') return entry.task;
  if (entry.kind === 'reduces-planned') return 'shuffle';
  if (entry.kind === 'completed' && entry.task === 'map') return 'shuffle';
  return undefined;
}
