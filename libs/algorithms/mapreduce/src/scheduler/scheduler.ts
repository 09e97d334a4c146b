import { unreachable } from '@synod/invariant';
import type { JobId, WorkerId } from '../ids';
import { parseAttemptId } from './attempt-id';
import { backUpStraggler, fillSlots } from './dispatch';
import type { Registration, SchedulerEffect, SchedulerEvent } from './events';
import { History } from './history';
import { adopt, holdingsByJob, NO_HOLDINGS, rescheduleGivenUp, rescheduleMissing } from './job/adoption';
import { limitCounterBytes } from './job/counter-budget';
import { type Context, Job } from './job/job';
import { JobState, type Stage } from './job/job-state';
import { jobView, skippedRecords, taskViews } from './job/job-view';
import { applyReport, discardIfUnused } from './job/reports';
import { inReplayOrder, type JournalEntry, runningPrefix } from './journal';
import type { AttemptReport, JobPlan, Payloads } from './model';
import { EffectQueue } from './effect-queue';
import { FairQueue } from './policies/fair-queue';
import { recallQueued } from './recall';
import { Roster, type Worker } from './roster';
import type { JobView, TaskView } from './views';

/**
 * Interval between `tick` events. Ticks drive only timeouts, back-offs, backup attempts and the recall of queued attempts. A job without
 * faults completes without any ticks.
 */
export const TICK_MS = 100;

/** Maps each failure event to the job stage in which it is valid. The scheduler ignores the event in any other stage. */
const FAILING_STAGE = { 'plan-failed': 'planning', 'open-failed': 'running', 'commit-failed': 'committing' } as const;

export interface SchedulerOptions<P extends Payloads> {
  /** Epoch of this master. Higher than the epoch of every earlier master. */
  readonly epoch: number;
  /** Journal entries, in any order. Before reading them, the host must fence off earlier masters with `epoch`. */
  readonly journal: Iterable<JournalEntry<P>>;
  readonly nowMs: number;
  /** Returns a description of an input split for use in error messages. */
  readonly describeSplit: (input: P['input'], index: number) => string;
  /** Number of finished jobs that the history keeps. The simulation lowers it, so that jobs are evicted. */
  readonly historyJobsMax?: number | undefined;
}

/**
 * Scheduler of all jobs and workers for one epoch of a master. A state machine without I/O.
 * Source: Dean & Ghemawat, "MapReduce", OSDI 2004, §3.2 to §3.6, §4.6 and §4.9.
 * Differs from the paper: a job survives its master. The next master replays the journal and adopts the attempts that workers still run.
 */
export class Scheduler<P extends Payloads = Payloads> {
  private readonly effects = new EffectQueue<P>();
  private readonly roster = new Roster(this.effects);
  private readonly history: History<P>;
  private readonly jobs = new Map<JobId, Job<P>>();
  private readonly queue = new FairQueue();
  private readonly context: Context<P>;

  /** Replays the journal. The first `step` returns the effects that resume the jobs. */
  constructor({ epoch, journal, nowMs, describeSplit, historyJobsMax }: SchedulerOptions<P>) {
    this.history = new History(this.effects, historyJobsMax);
    this.context = { epoch, effects: this.effects, roster: this.roster, describeSplit, counter: 0, nowMs };
    for (const entry of inReplayOrder(journal)) this.replay(entry);
    for (const job of this.jobs.values()) {
      if (job.running) rescheduleGivenUp(job);
      job.proceed();
    }
  }

  /**
   * Handles an event, and then fills free slots.
   * @param nowMs monotonic time. Keep it close to the wall clock, because a job may start under one master and finish under another.
   */
  step(event: SchedulerEvent<P>, nowMs: number): readonly SchedulerEffect<P>[] {
    this.context.nowMs = nowMs;
    this.handle(event);
    if (event.kind !== 'progress') fillSlots(this.jobs, this.queue, this.context);
    if (event.kind === 'tick') {
      for (const job of this.jobs.values()) {
        recallQueued(job, this.jobs.values());
        backUpStraggler(job);
      }
    }
    return this.effects.take();
  }

  /** Returns the state of a job as of the scheduler's last step. The cost is linear in the job's number of tasks. */
  view(id: JobId): JobView<P> | undefined {
    const job = this.jobs.get(id);
    return job === undefined ? this.history.jobs.get(id)?.view : jobView(job);
  }

  /** Returns the ids of all jobs, running or finished. */
  ids(): JobId[] {
    return [...this.history.jobs.keys(), ...this.jobs.keys()];
  }

  /** Returns the states of all jobs, oldest first. */
  views(): JobView<P>[] {
    const ended = [...this.history.jobs.values()].map(({ view }) => view);
    return [...ended, ...[...this.jobs.values()].map(jobView)].sort((a, b) => a.submittedMs - b.submittedMs);
  }

  /**
   * Returns a job's tasks, map tasks first. The list is empty if the job finished under an earlier master, or if its tasks were evicted
   * from the job history.
   */
  tasks(id: JobId): readonly TaskView[] {
    const job = this.jobs.get(id);
    return job === undefined ? (this.history.tasks.get(id) ?? []) : taskViews(job.state);
  }

  /** Returns up to `SKIPPED_LISTED_MAX` of the records that a job has skipped. */
  skipped(id: JobId): readonly P['record'][] {
    const job = this.jobs.get(id);
    return job === undefined ? (this.history.jobs.get(id)?.skipped ?? []) : skippedRecords(job.state);
  }

  spec(id: JobId): P['spec'] | undefined {
    return (this.jobs.get(id)?.state.submitted ?? this.history.jobs.get(id)?.view)?.spec;
  }

  /** Returns the plan of an unfinished job. */
  plan(id: JobId): JobPlan<P> | undefined {
    return this.jobs.get(id)?.state.plan;
  }

  /** Returns the connected workers. */
  workers(): Worker[] {
    return [...this.roster.connected.values()];
  }

  private handle(event: SchedulerEvent<P>): void {
    const { nowMs } = this.context;
    switch (event.kind) {
      case 'tick':
        for (const { worker } of this.roster.overdue(nowMs - (event.graceMs ?? 0)))
          this.lose(worker, 'it did not reconnect');
        return limitCounterBytes(this.jobs.values());
      case 'journaled':
        return this.effects.journaled(event.position);
      case 'submit':
        return this.submit(event);
      case 'planned':
        return this.inStage('planning', event.job)?.planned(event.plan);
      case 'opened':
        return this.inStage('running', event.job)?.opened();
      case 'committed':
        return this.inStage('committing', event.job)?.decide({ kind: 'succeeded' });
      case 'plan-failed':
      case 'open-failed':
      case 'commit-failed': {
        const { kind, job, cause, reason } = event;
        return this.inStage(FAILING_STAGE[kind], job)?.decide({ kind: 'failed', cause, reason });
      }
      case 'cancel':
        return this.jobs.get(event.job)?.cancel(event.reason);
      case 'released':
        return this.end(event.job);
      case 'register':
        return this.register(event);
      case 'report':
        return this.report(event.worker, event.report);
      case 'progress':
        return this.progress(event);
      case 'worker-disconnected':
        return this.roster.disconnect(event.worker, nowMs);
      case 'worker-lost':
        return this.lose(event.worker, event.reason);
      default:
        return unreachable(event);
    }
  }

  private replay(entry: JournalEntry<P>): void {
    if (entry.kind === 'roster') return this.roster.inherit(entry.workers, this.context.nowMs);
    if (entry.kind === 'ended') return this.history.remember(entry);
    if (entry.kind !== 'submitted') return this.jobs.get(entry.job)?.state.apply(entry);
    // The previous master may have stopped between ending a job and erasing the job's other entries.
    if (this.history.jobs.has(entry.job)) return this.effects.erase(runningPrefix(entry.job));
    this.jobs.set(entry.job, new Job(new JobState(entry), this.context, 'inherited'));
  }

  private inStage(stage: Stage<P>['kind'], id: JobId | undefined): Job<P> | undefined {
    const job = id === undefined ? undefined : this.jobs.get(id);
    return job?.state.stage.kind === stage ? job : undefined;
  }

  private submit({ job: id, owner, spec, plan }: SchedulerEvent<P> & { kind: 'submit' }): void {
    if (!this.jobs.has(id) && !this.history.jobs.has(id)) {
      const entry = { kind: 'submitted', job: id, owner, spec, atMs: this.context.nowMs } as const;
      const job = new Job(new JobState<P>(entry), this.context, 'submitted');
      this.jobs.set(id, job);
      job.record(entry);
      if (plan === undefined) job.proceed();
      else job.planned(plan);
    }
    this.effects.emitWhenDurable({ kind: 'accepted', job: id });
  }

  private end(id: JobId): void {
    const job = this.jobs.get(id);
    if (job?.state.stage.kind !== 'releasing') return;
    const { outcome } = job.state.stage;
    const last = jobView(job);
    const view = {
      ...last,
      phase: 'ended',
      outcome,
      progress: outcome.kind === 'succeeded' ? 1 : last.progress,
    } as const;
    this.jobs.delete(id);
    this.history.add({ kind: 'ended', job: id, view, skipped: skippedRecords(job.state) }, taskViews(job.state));
    // Clients need not wait for the new entry: the outcome was durable before the release began.
    this.effects.emit({ kind: 'ended', job: id });
  }

  private register(registration: Registration<P>): void {
    for (const { worker, node } of this.roster.names()) {
      if (node === registration.node && worker !== registration.worker) this.lose(worker, 'it restarted');
    }
    const from = this.roster.connect(registration);
    for (const report of registration.reports) this.report(from.worker, report);
    const byJob = holdingsByJob(registration);
    for (const [id, job] of this.jobs)
      if (job.running) rescheduleMissing(job, from.worker, byJob.get(id) ?? NO_HOLDINGS);
    for (const [id, holdings] of byJob) {
      const job = this.inStage('running', id);
      if (job === undefined) {
        for (const attempt of holdings.running) from.busy.delete(attempt);
        this.effects.emitWhenDurable({ kind: 'forget-job', worker: from.worker, job: id });
      } else {
        job.involved.add(from.worker);
        adopt(job, from, holdings);
        for (const output of holdings.outputs) discardIfUnused(job, from, output);
      }
    }
  }

  private report(worker: WorkerId, report: AttemptReport<P>): void {
    const from = this.roster.connected.get(worker);
    if (from === undefined) return;
    const { attempt } = report;
    from.busy.delete(attempt);
    const job = this.inStage('running', parseAttemptId(attempt)?.job);
    if (job !== undefined) {
      applyReport(job, from, report);
      if (report.kind === 'finished') discardIfUnused(job, from, attempt);
    }
    this.effects.emitWhenDurable({ kind: 'acknowledge', worker, attempt });
  }

  private progress(event: SchedulerEvent<P> & { kind: 'progress' }): void {
    const name = parseAttemptId(event.attempt);
    const attempt = name && this.jobs.get(name.job)?.state.table(name.kind).running.get(event.attempt);
    if (attempt?.worker === event.worker && event.fraction >= 0) {
      attempt.fraction = Math.min(1, event.fraction);
      attempt.firstSeen ??= { fraction: attempt.fraction, atMs: this.context.nowMs };
    }
  }

  private lose(worker: WorkerId, reason: string): void {
    const name = this.roster.remove(worker);
    if (name === undefined) return;
    for (const job of this.jobs.values()) {
      if (job.running && rescheduleMissing(job, worker, NO_HOLDINGS) > 0)
        job.noteFault(name.node, `the worker is lost: ${reason}`);
    }
  }
}
