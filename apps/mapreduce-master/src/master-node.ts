import { required } from '@synod/messages';
import { unreachable } from '@synod/invariant';
import type {
  AttemptId,
  JobId,
  OldSchedulerEffect as SchedulerEffect,
  OldSchedulerEvent as SchedulerEvent,
  WorkerId,
} from '@synod/mapreduce';
import {
  type Cancel,
  type Clock,
  type Connection,
  type ConnectionHandler,
  type ErrorKind,
  type Log,
  type Random,
  SynodError,
  type Timers,
} from '@synod/runtime';
import { planInput, type SnapshotStore } from './input-plan';
import { Job } from './job';
import type { JobSpec } from './job-spec';
import type { JobToken } from './job-token';
import { OutputFolder } from './output-folder';
import type { MasterMessage, WorkerMessage } from './session-protocol';
import { runMap, runReduce } from './task-messages';
import { WorkerSession } from './worker-session';

export interface MasterTimes {
  readonly heartbeatMs: number;
  /** Timeout after which the master ends a silent worker's session. */
  readonly sessionTimeoutMs: number;
}

export interface MasterParts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly store: SnapshotStore;
  /** Creates the token of a job. Absent in a cluster without users. */
  readonly createToken?: ((user: string, job: JobId) => JobToken) | undefined;
  /** Folder in which the master records the paths of temporary job output, so that it can clean up after a crash. */
  readonly notes: string;
  readonly times: MasterTimes;
  /** Called after an unexpected error. Must end the process. */
  readonly fault: (error: unknown) => void;
}

/** Interval at which the master checks for silent workers. */
const WATCH_US = 500_000;
/**
 * Timer lag above which the master assumes that it was paused. It then skips one worker timeout check, because worker messages may still be
 * unread.
 */
const STALL_US = 1_000_000;
/** Maximum number of running jobs. Further jobs are rejected. */
const RUNNING_MAX = 64;
/** Maximum number of finished jobs that clients can still look up. */
const ENDED_MAX = 100;

/**
 * MapReduce master. Assigns the tasks of all jobs to free slots of the workers, and publishes the output of a job when the job is complete.
 * Source: Dean & Ghemawat, "MapReduce", OSDI 2004, §3.1 and §3.2.
 */
export class MasterNode {
  private readonly jobs = new Map<JobId, Job>();
  private readonly submitted = new Map<string, Promise<Job>>();
  private readonly sessions = new Map<WorkerId, WorkerSession>();
  private sessionCount = 0;
  private dispatching = false;
  private cancelWatch: Cancel = () => undefined;
  private stopping = false;

  constructor(private readonly parts: MasterParts) {
    this.watch(parts.clock.monotonicUs());
  }

  // The following methods serve requests of clients.

  /**
   * Starts a job. If the same user has used the request id before, returns the existing job.
   * @throws {SynodError} `already-exists` if the output folder exists; `overloaded` if too many jobs are running; `unavailable` if the
   * store does not answer
   */
  submit(requestId: string, spec: JobSpec): Promise<Job> {
    const request = JSON.stringify([spec.owner?.name, requestId]);
    const known = this.submitted.get(request);
    if (known !== undefined) return known;
    const job = this.start(spec);
    if (requestId !== '') {
      this.submitted.set(request, job);
      // Forget a rejected job, so that the client can submit it again with the same request id.
      job.catch(() => this.submitted.delete(request));
    }
    return job;
  }

  /**
   * Returns the job with the given id.
   * @throws {SynodError} `not-found`, with the same text for an unknown job and for a job that is not `visible`
   */
  find(id: JobId, visible: (job: Job) => boolean = () => true): Job {
    const job = this.jobs.get(id);
    if (job !== undefined && visible(job)) return job;
    throw new SynodError('not-found', `this master has no job ${JSON.stringify(id)}; it forgets jobs when it restarts`);
  }

  /** Returns all jobs, oldest first. */
  all(): readonly Job[] {
    return [...this.jobs.values()];
  }

  cancel(job: Job, reason = 'cancelled by a client'): void {
    if (job.scheduler !== undefined) this.tell(job, { kind: 'cancel', reason });
    else this.end(job, { kind: 'cancelled', reason });
  }

  /** Returns the program bundle with the given hash. @throws {SynodError} `not-found` if no running job uses the bundle */
  bundle(sha256: Buffer): Buffer {
    for (const { spec, outcome } of this.jobs.values()) {
      if (outcome === undefined && spec.program.kind === 'user' && spec.program.sha256.equals(sha256))
        return spec.program.bundle;
    }
    throw new SynodError('not-found', `no running job has the bundle ${sha256.toString('hex')}`);
  }

  workers(): readonly WorkerSession[] {
    return [...this.sessions.values()];
  }

  worker(id: WorkerId): WorkerSession | undefined {
    return this.sessions.get(id);
  }

  /** Ends all jobs and removes their temporary files. */
  async stop(): Promise<void> {
    this.stopping = true;
    this.cancelWatch();
    const running = this.all().filter(({ outcome }) => outcome === undefined);
    for (const job of running) this.end(job, { kind: 'failed', reason: 'the master is stopping' }, 'unavailable');
    await Promise.all(running.map((job) => this.release(job)));
    for (const session of this.sessions.values()) session.close();
    this.sessions.clear();
  }

  private async start(spec: JobSpec): Promise<Job> {
    const running = this.all().filter(({ outcome }) => outcome === undefined);
    if (this.stopping) throw new SynodError('unavailable', 'this master is stopping; use another one');
    if (running.length >= RUNNING_MAX)
      throw new SynodError('overloaded', `${RUNNING_MAX} jobs are running; try again later`);
    const rival = running.find((job) => job.output.folder === spec.output);
    if (rival !== undefined) {
      const writer = rival.spec.owner?.name === spec.owner?.name ? `job ${rival.id}` : 'another job';
      throw new SynodError('already-exists', `${writer} is writing ${spec.output}; choose another output`);
    }
    const id = this.newJobId(spec);
    // Open the snapshot before the slower work below, so that its timestamp is close to the time of submission.
    const readTs = spec.input.kind === 'store' ? await this.parts.store.openSnapshot() : undefined;
    const output = await OutputFolder.claim(spec.output, id, this.parts.notes);
    const token = spec.owner && this.parts.createToken?.(spec.owner.name, id);
    const snapshot = readTs === undefined ? undefined : this.parts.store.hold(readTs);
    const job = new Job(id, spec, output, snapshot, this.parts.clock.monotonicUs(), token);
    this.jobs.set(id, job);
    this.parts.log.info('a job was submitted', { job: id, user: spec.owner?.name, output: spec.output });
    void this.plan(job);
    return job;
  }

  private async plan(job: Job): Promise<void> {
    try {
      await job.token?.publish((reason) => this.cancel(job, reason));
      const plan = await planInput(job.spec, this.parts.store, job.snapshot?.ts, job.token?.secret);
      job.planned(plan);
      this.parts.log.info('a job was planned', { job: job.id, splits: plan.splits.length, bytes: plan.bytes });
      this.dispatchSoon();
    } catch (error) {
      this.fail(job, error);
    }
  }

  private newJobId(spec: JobSpec): JobId {
    const name = spec.program.name
      .toLowerCase()
      .replace(/\.[a-z]+$/, '')
      .replace(/[^a-z0-9]/g, '')
      .slice(0, 20);
    return `${name === '' ? 'job' : name}-${this.parts.random.bytes(5).toString('hex')}`;
  }

  // The following methods handle messages of workers.

  /** Accepts the connection of a worker, and returns the handler for its messages. */
  accept(connection: Connection<MasterMessage>): ConnectionHandler<WorkerMessage> {
    let session: WorkerSession | undefined;
    return {
      receive: (message) => {
        if (message.body === 'register') session ??= this.register(connection, required(message.register, 'register'));
        else if (session !== undefined) this.heard(session, message);
        else connection.close();
      },
      closed: (reason) => {
        if (session !== undefined) this.lose(session, reason);
      },
    };
  }

  private register(
    connection: Connection<MasterMessage>,
    { nodeId, address, slots }: { nodeId: string; address: string; slots: number },
  ): WorkerSession {
    // A worker has only one session at a time. If it registers again, its earlier session is over.
    for (const earlier of this.sessions.values())
      if (earlier.nodeId === nodeId) this.lose(earlier, 'it registered anew');
    const id = `${nodeId}#${++this.sessionCount}`;
    const session = new WorkerSession(id, nodeId, address, slots, connection, this.parts.clock.monotonicUs());
    this.sessions.set(id, session);
    const { heartbeatMs, sessionTimeoutMs } = this.parts.times;
    this.say(session, { welcome: { session: id, heartbeatMs, sessionTimeoutMs } });
    this.parts.log.info('a worker joined', { worker: nodeId, session: id, slots });
    this.dispatchSoon();
    return session;
  }

  private heard(session: WorkerSession, message: WorkerMessage): void {
    if (!this.sessions.has(session.id)) return; // Given up: its stream is being closed.
    session.heardUs = this.parts.clock.monotonicUs();
    const worker = session.id;
    switch (message.body) {
      case 'attemptFinished': {
        const { attempt, counters, outputBytes } = required(message.attemptFinished, 'attempt_finished');
        const result = { counters: numbers(counters), outputBytes: outputBytes.map(Number) };
        return this.ended(session, { kind: 'attempt-finished', worker, attempt, result });
      }
      case 'attemptFailed': {
        const { attempt, reason, fatal } = required(message.attemptFailed, 'attempt_failed');
        this.parts.log.warn('an attempt failed', { attempt, worker: session.nodeId, reason });
        return this.ended(session, { kind: 'attempt-failed', worker, attempt, reason, fatal });
      }
      case 'fetchFailed': {
        const { attempt, sources, reason } = required(message.fetchFailed, 'fetch_failed');
        this.parts.log.warn('map outputs could not be fetched', { attempt, sources: sources.length, reason });
        return this.ended(session, { kind: 'fetch-failed', worker, attempt, sources, reason });
      }
      case 'attemptStopped':
        session.running.delete(required(message.attemptStopped, 'attempt_stopped').attempt);
        return this.dispatchSoon();
      case 'heartbeat':
      case 'hello':
      case 'logs':
      case 'report':
      case 'register':
      case undefined:
        return;
      default:
        return unreachable(message.body);
    }
  }

  private ended(session: WorkerSession, event: SchedulerEvent & { readonly attempt: AttemptId }): void {
    session.running.delete(event.attempt);
    const job = this.jobs.get(event.attempt.slice(0, event.attempt.lastIndexOf('-')));
    if (job === undefined || job.outcome !== undefined) this.say(session, { discard: { attempt: event.attempt } });
    else this.tell(job, event);
    this.dispatchSoon();
  }

  private lose(session: WorkerSession, reason: string): void {
    if (!this.sessions.delete(session.id)) return;
    this.parts.log.warn('a worker is lost', { worker: session.nodeId, session: session.id, reason });
    session.close();
    for (const job of this.jobs.values()) this.tell(job, { kind: 'worker-lost', worker: session.id });
    this.dispatchSoon();
  }

  private watch(dueUs: number): void {
    const nextUs = this.parts.clock.monotonicUs() + WATCH_US;
    this.cancelWatch = this.parts.timers.after(WATCH_US, () => this.watch(nextUs));
    // After a pause of this process, messages of workers may still be unread. Do not end any session in this case.
    const nowUs = this.parts.clock.monotonicUs();
    if (nowUs - dueUs > STALL_US) return;
    const timeoutUs = this.parts.times.sessionTimeoutMs * 1_000;
    for (const session of [...this.sessions.values()]) {
      if (nowUs - session.heardUs > timeoutUs) this.lose(session, `not heard for ${timeoutUs / 1_000} ms`);
    }
  }

  // The following methods schedule the tasks of jobs.

  private tell(job: Job, event: SchedulerEvent): void {
    for (const effect of job.step(event)) this.obey(job, effect);
  }

  private obey(job: Job, effect: SchedulerEffect): void {
    switch (effect.kind) {
      case 'assign-map':
        return this.assign(effect.worker, effect.attempt, { runMap: runMap(job, effect) });
      case 'assign-reduce':
        return this.assign(effect.worker, effect.attempt, { runReduce: runReduce(job, effect, this.sessions) });
      case 'stop':
        return this.sayTo(effect.worker, { stop: { attempt: effect.attempt } });
      case 'discard':
        return this.sayTo(effect.worker, { discard: { attempt: effect.attempt } });
      case 'commit-output':
        return void this.commit(job, effect.parts);
      case 'finished': {
        const kind = effect.outcome.kind === 'failed' ? 'failed-precondition' : '';
        return this.end(job, effect.outcome, kind);
      }
      default:
        return unreachable(effect);
    }
  }

  private assign(worker: WorkerId, attempt: AttemptId, message: MasterMessage): void {
    this.sessions.get(worker)?.running.add(attempt);
    this.sayTo(worker, message);
  }

  private async commit(job: Job, parts: readonly AttemptId[]): Promise<void> {
    try {
      await job.output.commit(parts);
      await this.release(job); // First: who hears of the success finds the output and nothing else.
      this.tell(job, { kind: 'output-committed' });
    } catch (error) {
      this.parts.log.error('the output could not be committed', { job: job.id, error: String(error) });
      this.tell(job, { kind: 'output-failed', reason: error instanceof Error ? error.message : String(error) });
    }
  }

  private fail(job: Job, error: unknown): void {
    if (!(error instanceof SynodError) && !isSystemError(error)) return this.parts.fault(error);
    const kind = error instanceof SynodError ? error.kind : 'failed-precondition';
    this.end(job, { kind: 'failed', reason: error.message }, kind);
  }

  private end(job: Job, outcome: NonNullable<Job['outcome']>, failureKind: ErrorKind | '' = ''): void {
    if (job.outcome !== undefined) return;
    job.end(outcome, failureKind, this.parts.clock.monotonicUs());
    const reason = 'reason' in outcome ? outcome.reason : undefined;
    this.parts.log.info('a job ended', { job: job.id, outcome: outcome.kind, reason });
    for (const session of [...this.sessions.values()]) this.say(session, { forgetJob: { jobId: job.id } });
    if (outcome.kind !== 'succeeded') void this.release(job);
    this.forgetOldJobs();
    this.dispatchSoon();
  }

  private async release(job: Job): Promise<void> {
    try {
      await job.output.release();
    } catch (error) {
      this.parts.log.warn('the staging folder could not be removed', { job: job.id, error: String(error) });
    }
  }

  private forgetOldJobs(): void {
    const ended = this.all().filter(({ outcome }) => outcome !== undefined);
    const forgotten = ended.slice(0, Math.max(0, ended.length - ENDED_MAX));
    for (const job of forgotten) this.jobs.delete(job.id);
    if (forgotten.length === 0) return;
    for (const [requestId, job] of this.submitted) {
      void job.then(({ id }) => this.jobs.has(id) || this.submitted.delete(requestId)).catch(() => undefined);
    }
  }

  /** Calls `dispatch` once at the end of this event-loop turn. */
  private dispatchSoon(): void {
    if (this.dispatching || this.stopping) return;
    this.dispatching = true;
    this.parts.timers.after(0, () => {
      this.dispatching = false;
      this.dispatch();
    });
  }

  /** Assigns free slots of workers to jobs, oldest job first. */
  private dispatch(): void {
    for (const job of this.jobs.values()) {
      for (let assigned = true; assigned && job.scheduler?.hasWork === true;) {
        assigned = false;
        for (const session of [...this.sessions.values()]) {
          if (session.freeSlots <= 0) continue;
          const before = session.running.size;
          this.tell(job, { kind: 'offer', worker: session.id, slots: 1 });
          assigned ||= session.running.size > before;
        }
      }
    }
  }

  private sayTo(worker: WorkerId, message: MasterMessage): void {
    const session = this.sessions.get(worker);
    if (session !== undefined) this.say(session, message);
  }

  private say(session: WorkerSession, message: MasterMessage): void {
    // A lost message could leave a task unfinished forever. If the message cannot be sent, end the session, so that the master assigns the
    // worker's tasks again.
    if (!session.say(message)) this.parts.timers.after(0, () => this.lose(session, 'its queue is full'));
  }
}

function numbers(counters: Readonly<Record<string, string>>): Record<string, number> {
  return Object.fromEntries(Object.entries(counters).map(([name, value]) => [name, Number(value)]));
}

function isSystemError(error: unknown): error is NodeJS.ErrnoException {
  return error instanceof Error && 'syscall' in error;
}
