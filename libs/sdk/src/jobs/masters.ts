import { jobRequestIdIn, type mapreduceV1, Namespace, serviceDefinition } from '@synod/messages';
import type { Routes } from '@synod/routing';
import {
  type Call,
  type CalledMethod,
  callWithin,
  type Channels,
  conceal,
  type Effect,
  Failover,
  type FailoverPorts,
  mayResend,
  onAbort,
  orWithin,
  parseRelayed,
  pause,
  SynodError,
  type Target,
  UNLIMITED,
  waitFor,
} from '@synod/runtime';
import { fingerprintOf } from './fingerprint';
import {
  type AttemptLog,
  type AttemptSpan,
  attemptSpanOf,
  type BadRecord,
  badRecordOf,
  failureOf,
  type JobStatus,
  percentOf,
  progressOf,
  type TaskStatus,
  taskStatus,
} from './job-progress';
import { checkChoice, type JobRequest, type OutputChoice } from './job-request';
import { jobSpec } from './job-spec';

interface Rules {
  readonly effect: Effect;
  /** Time limit for the answer of one master, or for the next message of a stream. */
  readonly tryTimeoutUs: number;
  /** Time limit for finding another master after a failure, if the call has no limit. It allows for a standby master to take over. */
  readonly patienceUs: number;
}

/** State of a job, and the time at which a watch received it. */
interface Update {
  readonly job: JobStatus;
  readonly atUs: number;
}

const READ: Rules = { effect: 'read', tryTimeoutUs: 10_000_000, patienceUs: 10_000_000 };
/** Starting or stopping a job. The masters record request ids in their journal, and so detect a repeat. */
const CHANGE: Rules = { effect: 'idempotent', tryTimeoutUs: 30_000_000, patienceUs: 10_000_000 };
/** A healthy master sends an update every second, and a master can restart within the patience. */
const WATCH: Rules = { effect: 'read', tryTimeoutUs: 5_000_000, patienceUs: 15_000_000 };
/** Time without an update after which a watch that has reached its deadline blames the master. A healthy master has missed two by then. */
const SILENT_US = 3_000_000;
/** The master may have to wait for a slow worker. */
const LOGS: Rules = { ...READ, tryTimeoutUs: 60_000_000 };
/** Number of jobs in one answer. With their counters, all jobs of a master may not fit into one message. */
const PAGE_JOBS = 100;
/** Wait for a master after which the link to it is checked. A try may last much longer. */
const SUSPECT_US = 1_000_000;
/** Pause before a stream that has broken is opened again. */
const REOPEN_US = 100_000;

/** Returns the metadata by which a master without users recognizes a call of its own account. */
export type Prove = <Request>(
  address: string,
  method: CalledMethod<Request, unknown>,
  request: Request,
) => Readonly<Record<string, string>>;

/** Calls the MapReduce masters. Every call finds the leading master, and survives a change of leader. */
export class Masters {
  static {
    conceal(this, 'Masters');
  }

  private readonly methods = serviceDefinition('synod.mapreduce.v1.MapReduce');
  private readonly failover: Failover;
  private readonly target: Target;
  private stranger: Masters | undefined;

  /** @param addresses returns the addresses of the running masters */
  constructor(
    private readonly ports: FailoverPorts & {
      readonly channels: Channels;
      readonly routes?: Routes;
      readonly prove?: Prove | undefined;
    },
    addresses: () => readonly string[],
    private readonly namespace: Namespace = Namespace.DEFAULT,
  ) {
    this.failover = new Failover(ports);
    this.target = { name: 'the MapReduce master', candidates: addresses, led: true, leader: undefined };
  }

  /** Ends all watches, and stops repeating calls. The jobs keep running. */
  close(): void {
    this.failover.close();
    this.stranger?.close();
  }

  /** Returns a client whose calls do not prove this process's account, for a program that calls on behalf of others. */
  asStranger(): Masters {
    return (this.stranger ??= new Masters(
      { ...this.ports, prove: undefined },
      () => this.target.candidates(),
      this.namespace,
    ));
  }

  /**
   * Submits a job, and returns the job's id.
   * @throws {SynodError} `already-exists` if the output folder exists; `not-found` if there is no input; `unavailable` if no master
   * answers; `outcome-unknown` if the job may be running; the reason `request-id-reused` if the id belongs to another request
   */
  async submit(request: JobRequest, call = UNLIMITED, requestId = this.requestId()): Promise<string> {
    const spec = jobSpec(request, this.namespace);
    const submission = {
      requestId: jobRequestIdIn(this.namespace, requestId),
      spec,
      fingerprint: fingerprintOf(request, spec),
    };
    const { jobId, leader } = await this.ask(this.methods.SubmitJob, submission, CHANGE, call);
    // An unknown address may be out of this client's reach.
    if (this.target.candidates().includes(leader)) this.target.leader = leader;
    return jobId;
  }

  /** Restarts a failed or cancelled job. Returns the id of the new job, and a description of the work that will be repeated. */
  async retry(jobId: string, call = UNLIMITED, choice: OutputChoice = {}): Promise<{ jobId: string; repeats: string }> {
    checkChoice(choice);
    const { merge, replace } = choice;
    const job = replace === true ? { replacingJobId: jobId } : { jobId, ...(merge === true && { merge }) };
    try {
      return await this.ask(this.methods.RetryJob, { requestId: this.requestId(), ...job }, CHANGE, call);
    } catch (cause) {
      if (replace !== true || !(cause instanceof SynodError) || cause.details.reason !== 'job-not-found') throw cause;
      await this.job(jobId, call); // Throws if the job is really unknown.
      throw new SynodError('failed-precondition', 'replace needs masters of release 0.6.0 or later; upgrade them');
    }
  }

  /** Cancels a job, unless the job has ended or is committing. Returns the state of the job. */
  async cancel(jobId: string, call = UNLIMITED): Promise<JobStatus> {
    return progressOf((await this.ask(this.methods.CancelJob, { jobId }, CHANGE, call)).job);
  }

  async job(jobId: string, call = UNLIMITED): Promise<JobStatus> {
    return progressOf((await this.ask(this.methods.GetJob, { jobId }, READ, call)).job);
  }

  async tasks(jobId: string, call = UNLIMITED): Promise<TaskStatus[]> {
    return (await this.ask(this.methods.GetJob, { jobId, withTasks: true }, READ, call)).tasks.map(taskStatus);
  }

  async skipped(jobId: string, call = UNLIMITED): Promise<BadRecord[]> {
    return (await this.ask(this.methods.GetJob, { jobId, withSkipped: true }, READ, call)).skipped.map(badRecordOf);
  }

  /** Returns a consistent snapshot of a job's progress, its skipped records and the timeline of its attempts. */
  async details(
    jobId: string,
    call = UNLIMITED,
  ): Promise<{ job: JobStatus; skipped: BadRecord[]; timeline: AttemptSpan[] }> {
    const request = { jobId, withSkipped: true, withTimeline: true };
    const { job, skipped, timeline } = await this.ask(this.methods.GetJob, request, READ, call);
    return { job: progressOf(job), skipped: skipped.map(badRecordOf), timeline: timeline.map(attemptSpanOf) };
  }

  /** Returns the jobs of this client's namespace. */
  async list(call = UNLIMITED): Promise<JobStatus[]> {
    return (await this.listAll(call)).filter(({ namespace }) => namespace === this.namespace.name);
  }

  /** Counts the unfinished jobs of all users in this client's namespace. `jobId` is one of them, or empty if the user may see none. */
  countRunning(call = UNLIMITED): Promise<{ count: number; jobId: string }> {
    return this.ask(this.methods.CountRunningJobs, { namespace: this.namespace.name }, READ, call);
  }

  /** Returns all running jobs and the most recent finished jobs of all namespaces, oldest first. */
  async listAll(call = UNLIMITED): Promise<JobStatus[]> {
    const all: JobStatus[] = [];
    let fromMs = '0';
    do {
      const page = await this.ask(this.methods.ListJobs, { limit: PAGE_JOBS, fromMs }, READ, call);
      all.push(...page.jobs.map(progressOf));
      fromMs = page.nextMs;
    } while (fromMs !== '0');
    return all;
  }

  /**
   * Yields a job's progress, at most once every 100 ms, until the job ends.
   * @throws {SynodError} after the final update, if the job failed or was cancelled; `not-found` if no master knows the job;
   * `unavailable` at the call's deadline, with the reason `time-limit` if the master was answering; `outcome-unknown` if the watch fails
   * for any other reason
   */
  async *watch(jobId: string, call = UNLIMITED): AsyncGenerator<JobStatus> {
    const { clock } = this.ports;
    let failed: mapreduceV1.Job__Output | null = null;
    let latest: Update | undefined;
    try {
      // A master that shuts down may end the stream before the job ends.
      while (failed === null) {
        for await (const { job } of this.stream(this.methods.WatchJob, jobId, WATCH, call)) {
          const progress = progressOf(job);
          latest = { job: progress, atUs: clock.monotonicUs() };
          yield progress;
          if (progress.state === 'succeeded') return;
          if (progress.state !== 'failed' && progress.state !== 'cancelled') continue;
          failed = job;
          break;
        }
      }
    } catch (cause) {
      if (call.signal?.aborted === true || !(cause instanceof SynodError) || cause.kind === 'not-found') throw cause;
      const nowUs = clock.monotonicUs();
      if (nowUs >= call.deadlineUs) throw endOfWait({ jobId, call, nowUs, latest }, cause);
      // A failed job can have the same kinds of error, and the caller would then submit the job again.
      throw new SynodError('outcome-unknown', `job ${jobId} may still be running; ${cause.message}`, { cause });
    }
    throw failureOf(failed);
  }

  /** Yields the console output that a job has written so far, as one item per task attempt. */
  async *logs(jobId: string, call = UNLIMITED): AsyncGenerator<AttemptLog> {
    const seen = new Set<string>();
    for await (const { log } of this.stream(this.methods.GetJobLogs, jobId, LOGS, call)) {
      if (log === null || seen.has(log.attempt)) continue;
      seen.add(log.attempt);
      yield { ...log, droppedBytes: Number(log.droppedBytes) };
    }
  }

  private requestId(): string {
    return this.ports.random.bytes(16).toString('hex');
  }

  private ask<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: NoInfer<Request>,
    rules: Rules,
    call: Call,
  ): Promise<Response> {
    return this.search(rules, call, (address) => {
      const deadlineMs = this.tryOf(rules, call).timeoutUs / 1_000;
      const options = {
        deadlineMs,
        idempotent: rules.effect === 'read',
        metadata: this.metadata(address, method, request),
        signal: call.signal,
      };
      return this.ports.channels.callUnary(address, method, request, options);
    });
  }

  /** Yields the messages of a stream. Starts the stream again at another master if the stream breaks or falls silent. */
  private async *stream<Response>(
    method: CalledMethod<{ jobId: string }, Response>,
    jobId: string,
    rules: Rules,
    call: Call,
  ): AsyncGenerator<Response> {
    const { clock, timers, channels } = this.ports;
    const waiting = { clock, timers, closed: this.failover.closed };
    let end = new AbortController();
    // The stream must also end while its reader does not ask for a message.
    const cancels = [call.signal, waiting.closed].map((signal) => onAbort(signal, () => end.abort()));
    try {
      for (;;) {
        const { first, next, token } = await this.search(rules, call, async (address) => {
          end.abort();
          end = new AbortController();
          const metadata = this.metadata(address, method, { jobId });
          const options = { idempotent: true, metadata, signal: end.signal };
          const messages = channels.callServerStream(address, method, { jobId }, options);
          const next = () => waitFor(waiting, this.tryOf(rules, call), messages.next(), address);
          return { first: await next(), next, token: metadata['token'] };
        });
        try {
          for (let message = first; message.done !== true; message = await next()) yield message.value;
          return;
        } catch (error) {
          if (!(error instanceof SynodError) || clock.monotonicUs() >= call.deadlineUs) throw error;
          const login = error.kind === 'unauthenticated' ? this.ports.tokens?.renewToken(token) : undefined;
          const hasNewToken = login !== undefined && (await waitFor(waiting, call, login, 'a login')) !== token;
          if (!hasNewToken && !mayResend(error, { idempotent: true })) throw error;
          await pause(waiting, call, REOPEN_US);
        }
      }
    } finally {
      end.abort();
      for (const cancel of cancels) cancel();
    }
  }

  /**
   * Returns the answer of the leading master. The default time limit starts again after the first failure, and after the first try that
   * has lasted as long as that limit, because a standby may have taken over meanwhile.
   */
  private async search<T>(rules: Rules, call: Call, ask: (address: string) => Promise<T>): Promise<T> {
    const { clock } = this.ports;
    const search = { ...orWithin(call, clock, rules.patienceUs) };
    let [failures, longTries] = [0, 0];
    try {
      return await this.failover.run(this.target, search, rules, (address) => {
        const startUs = clock.monotonicUs();
        return this.onRoute(address, ask).catch((error: unknown) => {
          const isFirstLongTry = clock.monotonicUs() - startUs >= rules.patienceUs && longTries++ === 0;
          if (failures++ === 0 || isFirstLongTry)
            search.deadlineUs = orWithin(call, clock, rules.patienceUs).deadlineUs;
          throw error;
        });
      });
    } catch (cause) {
      if (!(cause instanceof SynodError) || mayResend(cause, { idempotent: true }) || cause === call.signal?.reason)
        throw cause;
      // A refusal does not depend on which master has answered, so its message names none.
      const parts = cause.message
        .split(': ')
        .filter((part) => !this.target.candidates().includes(parseRelayed(part)?.node ?? part));
      throw new SynodError(cause.kind, parts.join(': '), { ...cause.details, cause });
    }
  }

  /** Calls a master on its present route. Has the route checked if the answer is late or missing, and gives the try up if the route changes. */
  private onRoute<T>(address: string, ask: (address: string) => Promise<T>): Promise<T> {
    const { routes, timers } = this.ports;
    if (routes === undefined) return ask(address);
    const cancels = [timers.after(SUSPECT_US, () => routes.suspect(address))];
    const rerouted = new Promise<never>((_, reject) => {
      const giveUp = (changed: string): void => {
        if (changed === address)
          reject(new SynodError('outcome-unknown', `${address} did not answer on its earlier route`));
      };
      cancels.push(routes.onChange(giveUp));
    });
    return Promise.race([ask(routes.to(address)), rerouted])
      .catch((error: unknown) => {
        if (error instanceof SynodError && isSilence(error)) routes.suspect(address);
        throw error;
      })
      .finally(() => cancels.forEach((cancel) => cancel()));
  }

  /** Returns the limits of one wait for a master. */
  private tryOf({ tryTimeoutUs }: Rules, { deadlineUs, signal }: Call): Call {
    const { clock } = this.ports;
    return callWithin(clock, Math.max(0, Math.min(tryTimeoutUs, deadlineUs - clock.monotonicUs())), signal);
  }

  private metadata<Request>(
    route: string,
    method: CalledMethod<Request, unknown>,
    request: Request,
  ): Readonly<Record<string, string>> {
    const token = this.ports.tokens?.token;
    const proof = this.ports.prove?.(parseRelayed(route)?.node ?? route, method, request);
    return { ...proof, ...(token !== undefined && { token }) };
  }
}

/** Returns the error of a watch that has reached its deadline before the end of its job. */
function endOfWait(
  { jobId, call, nowUs, latest }: { jobId: string; call: Call; nowUs: number; latest: Update | undefined },
  cause: SynodError,
): SynodError {
  const ms = (us: number): string => `${Math.ceil(us / 1_000)} ms`;
  const inDoubt = (why: string): SynodError =>
    new SynodError(cause.kind, `job ${jobId} may still be running; ${why}`, { ...cause.details, cause });
  if (latest === undefined) return inDoubt(cause.message);
  const silentUs = nowUs - latest.atUs;
  if (silentUs >= SILENT_US) {
    const { message } = cause.cause instanceof SynodError ? cause.cause : cause;
    return inDoubt(`the MapReduce master did not answer in the last ${ms(silentUs)}: ${message}`);
  }
  const { state, progress } = latest.job;
  const news = `job ${jobId} is still running (${state}, ${percentOf(state, progress)}%)`;
  const advice = `to go on waiting, call done() again, or run "synod mr watch ${jobId}"`;
  return new SynodError('unavailable', `the wait ended after ${ms(call.timeoutUs)}, and ${news}; ${advice}`, {
    reason: 'time-limit',
  });
}

function isSilence({ kind }: SynodError): boolean {
  return kind === 'unavailable' || kind === 'outcome-unknown';
}

/** Waits for the end of a job. Returns its last state. */
export async function lastOf<T>(states: AsyncIterable<T>, onProgress?: (progress: T) => void): Promise<T> {
  let last: T | undefined;
  for await (const state of states) {
    last = state;
    onProgress?.(state);
  }
  return last as T;
}
