import { allSkippedReason } from '@synod/engine';
import type { Guard } from '@synod/access';
import { invariant } from '@synod/invariant';
import {
  type AttemptId,
  type JobId,
  type JournalEntry,
  type JournalWrite,
  parseAttemptId,
  Scheduler,
  type SchedulerEffect,
  type SchedulerEvent,
  TICK_MS,
} from '@synod/mapreduce';
import { type Call, type ErrorKind, SynodError, Ticker } from '@synod/runtime';
import { type AcceptedJob, inputPrefixes, type JobPayloads, type JobSpec } from '../job';
import { deposed } from '../journal/fenced-writer';
import type { Term } from '../leadership/term';
import { isPipeline } from '../pipeline';
import { type JobHost, PipelineHost } from './pipelines/pipeline-host';
import { isPipelineMark } from './pipelines/pipeline-journal';
import { describeSplit, journalBytes, type Plan } from '../planning/job-plan';
import { pause, sharedController } from '../waiting';
import { messageOf } from '../workers/task-messages';
import type { WorkerSessions } from '../workers/worker-sessions';
import type { Submission } from './admission';
import { checksOutputLate, JobResources, prepareJob } from './job-resources';
import type { ResourcePorts } from '../ports';
import { JobSpan } from './job-span';
import { Lifecycle } from './lifecycle';
import { RequestIds } from './request-ids';
import type { Run } from './run';
import { StoreTurns } from './store-turns';
import { Timelines } from './timelines';

/** Prefix of the scheduler's entries in the journal. */
const SCHEDULER = 'scheduler/';
/** Maximum time for which a submit call waits to find out whether the job's input in the store exists. */
const SURVEY_US = 2_000_000;
/** Interval between two ticks while no job runs. These ticks only find the workers that have fallen silent. */
const IDLE_TICK_MS = 500;
/** Time for which jobs wait without any worker before the standbys are notified. Workers that can connect do so much sooner. */
const WITHOUT_WORKERS_MS = 10_000;

export interface LeaderParts extends ResourcePorts {
  readonly guard: Guard;
  readonly sessions: WorkerSessions;
}

interface RunningJob {
  readonly resources: JobResources;
  /** Spans of the job during this master's leadership term; undefined if the job is not traced. */
  readonly trace: JobSpan | undefined;
}

/** Host of the scheduler for one term. Passes events to the scheduler and carries out its effects. */
export class Leader {
  readonly lifecycle: Lifecycle;
  readonly pipelines: PipelineHost;
  readonly timelines = new Timelines(({ attempt, outcome }) =>
    this.running.get(parseAttemptId(attempt)?.job ?? '')?.trace?.attemptEnded(attempt, outcome),
  );
  /** Start time of this master's leadership term, in milliseconds since 1970. */
  readonly sinceMs: number;
  private readonly scheduler: Scheduler<JobPayloads>;
  private readonly storeTurns: StoreTurns;
  private readonly requests: RequestIds;
  private readonly running = new Map<JobId, RunningJob>();
  /**
   * Wall-clock time at which the monotonic clock was zero. The value stays fixed during the leadership term, so that a jump of the wall
   * clock cannot trigger a timeout.
   */
  private readonly originMs: number;
  /** Position of the latest journal write for which no flush has started yet. */
  private unflushed: number | undefined;
  private readonly ticker: Ticker;
  private tickedMs: number;
  /** Time for which jobs have waited without any worker, since the standbys were last notified. */
  private withoutWorkersMs = 0;
  /** Controller that is aborted to notify the standbys that workers are lacking. */
  private lacksWorkers = sharedController();

  /** Resumes all jobs from the entries of the journal. */
  constructor(
    private readonly parts: LeaderParts,
    readonly term: Term,
    entries: ReadonlyMap<string, string>,
  ) {
    this.originMs = parts.clock.wallMs() - parts.clock.monotonicUs() / 1_000;
    this.tickedMs = this.nowMs;
    this.sinceMs = Math.round(this.nowMs);
    const journal = [...entries]
      .filter(([key]) => key.startsWith(SCHEDULER) && !isPipelineMark(key))
      .map(([, json]) => JSON.parse(json) as JournalEntry<JobPayloads>);
    this.scheduler = new Scheduler({ epoch: term.epoch, journal, nowMs: this.nowMs, describeSplit });
    this.lifecycle = new Lifecycle(parts, term, entries, (job, reason) => this.cancel(job, reason));
    this.storeTurns = new StoreTurns(parts);
    this.ticker = new Ticker(parts, { busyUs: TICK_MS * 1_000, idleUs: IDLE_TICK_MS * 1_000 }, () => this.tick());
    this.inheritJobs();
    this.pipelines = this.hostPipelines(entries);
    this.requests = new RequestIds({
      ids: () => [...this.scheduler.ids(), ...this.pipelines.state.ids()],
      acceptanceOf: (id) => this.scheduler.spec(id) ?? this.pipelines.state.graph(id)?.spec,
    });
    this.lifecycle.removeOrphans().catch((error: unknown) => this.fail(error));
    term.ended.addEventListener('abort', () => this.stop());
    parts.sessions.open(term.epoch, (event) => this.step(event));
    this.tick();
    this.ticker.wake();
  }

  /** State of all jobs and workers. */
  get state(): Omit<Scheduler<JobPayloads>, 'step'> {
    return this.scheduler;
  }

  /**
   * Starts a job, and returns its id once the job is durable. A repeated request returns the same job.
   * @param caller signal that aborts when the caller has left. A job is not accepted after all its callers have left.
   * @throws {SynodError} the reason for refusing the job; `outcome-unknown` if the term ends first
   */
  submit(submission: Submission, caller: AbortSignal): Promise<JobId> {
    return this.requests.once(submission, caller, (id, callers) => this.start(id, submission, callers));
  }

  /**
   * Waits briefly, and throws if the job's input in the store is missing, or its output there is taken. The check cannot run before the
   * job is accepted: reading the store requires the job's token, and the token is valid only once the job is durable.
   */
  async refuseMistake(id: JobId, { deadlineUs, timeoutUs }: Call): Promise<void> {
    // The job runs in any case, so its caller must learn the id. The second half of the time limit is left for the answer.
    const spareUs = timeoutUs === Infinity ? Infinity : deadlineUs - timeoutUs / 2 - this.parts.clock.monotonicUs();
    const run = this.lifecycle.running.get(id);
    const job = this.scheduler.spec(id);
    if (job !== undefined && inputPrefixes(job).length === 0 && !checksOutputLate(job)) return;
    if (run !== undefined && spareUs > 0 && this.isChecking(id, job))
      await pause(this.parts.timers, Math.min(SURVEY_US, spareUs), run.checked.signal, run.over.signal);
    const mistake = job === undefined ? this.pipelines.failedCheck(id) : this.failedCheck(id, job);
    if (mistake === undefined) return;
    const { cause, reason } = mistake;
    throw new SynodError(cause as ErrorKind, reason, cause === 'already-exists' ? { reason: 'output-exists' } : {});
  }

  /** Cancels a job or a pipeline. */
  cancel(job: JobId, reason: string): void {
    if (this.pipelines.running.has(job)) this.pipelines.cancel(job, reason);
    else this.step({ kind: 'cancel', job, reason });
  }

  /** Waits until a job ends, but at most `timeoutUs`. @throws {SynodError} `unavailable` if the term has ended */
  async awaitEnd(id: JobId, timeoutUs: number, signal: AbortSignal): Promise<void> {
    const over = this.lifecycle.running.get(id)?.over.signal;
    if (over !== undefined) await pause(this.parts.timers, timeoutUs, over, signal);
    if (this.term.ended.aborted) throw deposed();
  }

  /** Yields the messages for a standby, until the term ends or the standby leaves. */
  async *announcements(left: AbortSignal): AsyncGenerator<{ epoch: string; lacksWorkers?: true }> {
    const { ended } = this.term;
    const epoch = String(this.term.epoch);
    yield { epoch };
    for (;;) {
      await pause(this.parts.timers, Infinity, ended, left, this.lacksWorkers.signal);
      if (ended.aborted || left.aborted) return;
      yield { epoch, lacksWorkers: true };
    }
  }

  /** Returns the error that currently blocks a job. */
  obstacleOf(id: JobId): string | undefined {
    const run = this.lifecycle.running.get(id);
    return run && (this.term.writer?.obstacle ?? run.obstacle);
  }

  /** Returns the number of files that the search for a job's input has listed so far. */
  filesListed(id: JobId): number {
    return this.running.get(id)?.resources.filesListed ?? 0;
  }

  get nowMs(): number {
    return this.originMs + this.parts.clock.monotonicUs() / 1_000;
  }

  get slots(): number {
    return this.scheduler.workers().reduce((sum, { slots }) => sum + slots, 0);
  }

  /** @param job undefined for a pipeline */
  private isChecking(id: JobId, job: AcceptedJob | undefined): boolean {
    if (job === undefined) return this.pipelines.state.view(id)?.phase !== 'running';
    return checksOutputLate(job) || this.scheduler.plan(id) === undefined;
  }

  private failedCheck(id: JobId, job: AcceptedJob): { cause: string; reason: string } | undefined {
    const outcome = this.scheduler.view(id)?.outcome;
    if (outcome?.kind !== 'failed') return undefined;
    const isTaken = outcome.cause === 'already-exists' && checksOutputLate(job);
    return isTaken || outcome.cause === 'not-found' ? outcome : undefined;
  }

  private inheritJobs(): void {
    for (const { job: id, spec, outcome } of this.scheduler.views()) {
      const run = this.lifecycle.inherit(id, spec, outcome, this.scheduler.plan(id));
      if (run !== undefined) this.track(run);
    }
  }

  private async start(id: JobId, submission: Submission, callers: readonly AbortSignal[]): Promise<void> {
    const { spec, bundle, owner } = submission;
    const { admission, bundles } = this.lifecycle;
    const admitting = isPipeline(spec)
      ? this.pipelines.admit(id, { ...submission, spec })
      : this.admit(id, { ...submission, spec });
    const start = await admitting.catch(async (refusal: unknown) => {
      await this.term.confirm(); // A later leader may have accepted the same request.
      throw refusal;
    });
    // This check comes last, so that a drop either sees the job, or has raised its fence only after this moment.
    const { namespace } = spec.settings;
    if (namespace !== undefined) {
      await this.parts.store.checkNamespace(namespace).catch((refusal: unknown) => {
        admission.release(id);
        throw refusal;
      });
    }
    if (this.term.ended.aborted) throw deposed();
    if (callers.every(({ aborted }) => aborted)) {
      admission.release(id);
      throw new SynodError('unavailable', 'the caller left before the job was accepted');
    }
    if (spec.program.kind === 'user' && bundle !== undefined) bundles.add(spec.program.sha256, bundle);
    await start();
    this.parts.log.info('a job was submitted', { job: id, user: owner });
  }

  /** Returns the function that starts the job. */
  private async admit(id: JobId, submission: Submission<JobSpec>): Promise<() => Promise<void>> {
    const { admission } = this.lifecycle;
    return admission.admit(id, submission, async (acceptance) => {
      const { job, plan } = await prepareJob(this.parts, id, submission, this.slots, this.term.ended);
      if (plan !== undefined) admission.reserve(id, journalBytes(plan));
      return () => this.launch(id, { ...job, ...acceptance }, plan);
    });
  }

  /** Passes an admitted job to the scheduler. The result settles once the job is durable. */
  private launch(id: JobId, job: AcceptedJob, plan?: Plan): Promise<void> {
    const run = this.lifecycle.begin(id, job);
    const { trace } = this.track(run);
    if (plan !== undefined) trace?.planned(plan);
    this.step({ kind: 'submit', job: id, owner: job.owner, spec: job, plan });
    return run.accepted.promise;
  }

  private hostPipelines(entries: ReadonlyMap<string, string>): PipelineHost {
    const { term, scheduler: jobs, lifecycle } = this;
    const host: JobHost = {
      ...{ term, jobs, lifecycle },
      nowMs: () => this.nowMs,
      launch: (id, job) => void this.launch(id, job),
      cancel: (job, reason) => this.step({ kind: 'cancel', job, reason }),
      wake: () => this.ticker.wake(),
      fail: (error) => this.fail(error),
    };
    return new PipelineHost(this.parts, host, entries);
  }

  private track(run: Run<AcceptedJob>): RunningJob {
    const { id, spec: job } = run;
    const resources = new JobResources(this.parts, run, this.term, this.storeTurns);
    const attributes = { 'synod.job': id, 'synod.program': job.program.name, 'synod.epoch': this.term.epoch };
    const span = this.parts.tracer?.resume(job.traceparent, 'job', attributes);
    // After a failover, the story may lack the submit call, which names the user too.
    if (job.owner !== '') span?.identify(job.owner);
    const running = { resources, trace: span && new JobSpan(span) };
    this.running.set(id, running);
    return running;
  }

  /** Returns whether a job runs. */
  private tick(): boolean {
    const { sessions } = this.parts;
    const gapMs = this.nowMs - this.tickedMs;
    // A longer gap is a pause of this master, which must not make the workers look silent.
    const elapsedMs = Math.min(gapMs, this.running.size > 0 ? TICK_MS : IDLE_TICK_MS);
    sessions.tick(elapsedMs, gapMs - elapsedMs);
    this.tickedMs = this.nowMs;
    this.checkForWorkers(elapsedMs);
    this.step({ kind: 'tick', graceMs: sessions.graceMs });
    this.pipelines.tick();
    this.timelines.sweep((attempt) => this.fateOf(attempt), this.nowMs);
    this.flush();
    return this.lifecycle.running.size > 0;
  }

  private checkForWorkers(elapsedMs: number): void {
    const isLacking = this.running.size > 0 && this.parts.sessions.size === 0;
    this.withoutWorkersMs = isLacking ? this.withoutWorkersMs + elapsedMs : 0;
    if (this.withoutWorkersMs < WITHOUT_WORKERS_MS) return;
    this.withoutWorkersMs = 0;
    this.lacksWorkers.abort();
    this.lacksWorkers = sharedController();
  }

  /** Infers the state of a task attempt that has not sent a final report. */
  private fateOf(attempt: AttemptId): 'running' | 'stopped' | 'lost' {
    if (this.scheduler.workers().some(({ busy }) => busy.has(attempt))) return 'running';
    const phase = this.scheduler.view(parseAttemptId(attempt)?.job ?? '')?.phase;
    return phase === 'mapping' || phase === 'reducing' ? 'lost' : 'stopped';
  }

  private step(event: SchedulerEvent<JobPayloads>): void {
    if (this.term.ended.aborted) return;
    if (event.kind !== 'tick') this.ticker.wake();
    if (event.kind === 'planned') this.running.get(event.job)?.trace?.planned(event.plan);
    if (event.kind === 'report') this.timelines.reported(event.report, this.nowMs);
    if (event.kind === 'register') for (const report of event.reports) this.timelines.reported(report, this.nowMs);
    for (const effect of this.scheduler.step(event, this.nowMs)) this.obey(effect);
  }

  private obey(effect: SchedulerEffect<JobPayloads>): void {
    if (effect.kind === 'assign-map' || effect.kind === 'assign-reduce') {
      const node = this.scheduler.workers().find(({ worker }) => worker === effect.worker)?.node ?? '';
      this.timelines.assigned(effect.job, effect.attempt, node, this.nowMs);
      const context = this.running.get(effect.job)?.trace?.assigned(effect.attempt, node);
      return this.parts.sessions.send(effect.worker, messageOf(effect, this.scheduler, this.parts.folders, context));
    }
    if ('worker' in effect)
      return this.parts.sessions.send(effect.worker, messageOf(effect, this.scheduler, this.parts.folders));
    if (effect.kind === 'journal') return this.write(effect.write, effect.position);
    const id = effect.job;
    switch (effect.kind) {
      case 'accepted':
        return this.lifecycle.accept(id);
      case 'plan':
        return this.perform(effect, (resources) =>
          resources.plan(this.slots, {
            checkInputs: (inputs) => this.pipelines.checkFiles(resources.job, inputs),
            reserve: (plan) => this.lifecycle.admission.reserve(id, journalBytes(plan)),
          }),
        );
      case 'open':
        return this.perform(effect, (resources) => resources.open());
      case 'commit':
        return this.perform(effect, (resources) => {
          const failure = this.allSkipped(id);
          return failure === undefined ? resources.commit(effect.parts) : Promise.resolve(failure);
        });
      case 'release':
        return this.perform(effect, (resources) => this.lifecycle.release(id, () => resources.release()));
      case 'ended':
        return this.end(id);
      case 'evicted':
        this.timelines.forget(id);
        return this.lifecycle.evict(id);
    }
  }

  /** Starts a slow operation on a job's input or output. If the job is traced, the operation gets its own trace span. */
  private perform(
    { kind, job }: { readonly kind: string; readonly job: JobId },
    work: (resources: JobResources) => Promise<SchedulerEvent<JobPayloads>>,
  ): void {
    const { resources, trace } = this.job(job);
    this.answer(trace?.during(kind, () => work(resources)) ?? work(resources));
  }

  /** Returns the failure of a job that has skipped all its records, or all its keys. */
  private allSkipped(job: JobId): SchedulerEvent<JobPayloads> | undefined {
    const reason = allSkippedReason(this.scheduler.view(job)?.counters ?? {}, this.scheduler.skipped(job));
    return reason === undefined ? undefined : { kind: 'commit-failed', job, cause: 'too-many-skips', reason };
  }

  /** Passes the result of slow work to the scheduler. */
  private answer(work: Promise<SchedulerEvent<JobPayloads>>): void {
    work.then((event) => this.step(event)).catch((error: unknown) => this.fail(error));
  }

  /** Stops the process because of an error. Ignores a `SynodError` if this master's term has already ended. */
  private fail(error: unknown): void {
    if (!(this.term.ended.aborted && error instanceof SynodError)) this.parts.fault(error);
  }

  private write(write: JournalWrite<JobPayloads>, position: number): void {
    const { journal } = this.term;
    if (write.kind === 'put') journal.put(SCHEDULER + write.key, JSON.stringify(write.entry));
    else journal.erase(SCHEDULER + write.prefix);
    this.unflushed = position;
    if (write.kind === 'put' && this.isUrgent(write.entry)) this.flush();
  }

  /**
   * Reports whether a journal entry must be flushed immediately. This is the case if a job is waiting for the entry. All other entries are
   * flushed at the next tick.
   */
  private isUrgent(entry: JournalEntry<JobPayloads>): boolean {
    if (entry.kind === 'reduces-planned') return this.scheduler.plan(entry.job)?.earlyReduce !== true;
    // The last task of a phase is not delayed, because the entry that begins the next phase follows at once.
    return entry.kind !== 'completed' && entry.kind !== 'ended';
  }

  private flush(): void {
    const position = this.unflushed;
    this.unflushed = undefined;
    if (position !== undefined) this.answer(this.term.journal.flush().then(() => ({ kind: 'journaled', position })));
  }

  private job(id: JobId): RunningJob {
    const running = this.running.get(id);
    invariant(running !== undefined, 'effects-name-running-jobs', () => id);
    return running;
  }

  private end(id: JobId): void {
    const { trace } = this.job(id);
    const outcome = this.scheduler.view(id)?.outcome;
    trace?.end(outcome?.kind === 'succeeded' ? undefined : outcome?.kind);
    this.running.delete(id);
    this.lifecycle.end(id, outcome, trace?.span.traceId);
    this.pipelines.jobEnded(id);
  }

  private stop(): void {
    this.ticker.stop();
    this.parts.sessions.close();
    const cause = this.term.writer?.obstacle ?? 'this master stopped leading';
    for (const { trace } of this.running.values()) trace?.end('not-leader');
    this.lifecycle.stop(new SynodError('outcome-unknown', `${cause}; send the same request again`));
  }
}
