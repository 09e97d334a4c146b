import { isS3 } from '@synod/files';
import { type AttemptId, type JobId, WorkerLedger } from '@synod/mapreduce';
import { type mapreduceV1, required } from '@synod/messages';
import { type Clock, type Log, type Span, Ticker, type Timers, type Tracer } from '@synod/runtime';
import type { Owner } from '@synod/service-kit';
import type { JobFiles } from './jobs/job-files';
import { TaskLogs } from './jobs/task-logs';
import type { MapOutputs } from './map-outputs';
import type { Session } from './masters/master-links';
import { reportOf } from './masters/reports';
import type { MasterMessage } from './masters/session-protocol';
import { orderOf, type Task } from './orders-from-master';
import { withGrants } from './owner-grants';
import { type AttemptEnd, machineFault, STOPPED } from './pool/assignment';
import type { ExecutorPool } from './pool/executor-pool';

/** Number of heartbeats in a session timeout from a worker that holds no work. The master loses nothing if it gives up such a worker. */
const IDLE_HEARTBEATS_PER_TIMEOUT = 2.5;

export interface WorkerParts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
  readonly tracer?: Tracer | undefined;
  readonly pool: Pick<ExecutorPool, 'run' | 'stop' | 'recall' | 'release' | 'progress' | 'queued'>;
  readonly outputs: MapOutputs;
  readonly files: JobFiles;
  readonly owner?: Owner | undefined;
  readonly fetchBundle: (master: string, sha256: Buffer) => Promise<Buffer>;
}

export interface WorkerIdentity {
  readonly nodeId: string;
  /** Random id of this process. A new id shows that the worker has restarted, and has therefore lost its attempts and map outputs. */
  readonly incarnation: string;
  /** Address from which reducers fetch map outputs. */
  readonly address: string;
  readonly slots: number;
}

/**
 * MapReduce worker. Performs the I/O for the `WorkerLedger` state machine, and runs the tasks that the newest master assigns. Tasks keep
 * running while no master is connected.
 */
export class Worker {
  private readonly ledger = new WorkerLedger<Session, mapreduceV1.AttemptReport>();
  private readonly logs = new TaskLogs();
  /** Spans of the running attempts of traced jobs. */
  private readonly spans = new Map<AttemptId, Span>();
  private heartbeats: Ticker | undefined;

  constructor(
    private readonly parts: WorkerParts,
    private readonly identity: WorkerIdentity,
  ) {}

  /** True while the stream to the leading master is open. */
  get registered(): boolean {
    return this.ledger.session?.open === true;
  }

  receive(session: Session, message: MasterMessage): void {
    const { welcome, runMap, runReduce, stop, recall, acknowledge, discard, forgetJob, readLogs } = message;
    if (welcome) return this.register(session, welcome);
    // Invariant `workers-obey-the-newest-master`.
    if (session !== this.ledger.session) return;
    if (runMap) this.accept(runMap, session);
    else if (runReduce) this.accept(runReduce, session);
    else if (stop) this.halt(stop.attempt);
    else if (recall) this.parts.pool.recall(recall.attempt);
    else if (acknowledge) this.ledger.acknowledged(acknowledge.attempt);
    else if (discard) this.discard(discard.attempt);
    else if (forgetJob) this.forget(forgetJob.jobId);
    else if (readLogs) this.sendLogs(readLogs, session);
    else this.parts.log.warn('a master sent a message that this release does not know', { master: session.master });
  }

  stop(): void {
    this.heartbeats?.stop();
  }

  private register(session: Session, welcome: mapreduceV1.Welcome__Output): void {
    const { epoch } = welcome;
    const { log } = this.parts;
    const fields = { master: session.master, epoch };
    const inventory = this.ledger.welcome(session, Number(epoch));
    if (inventory === undefined) {
      return log.warn('ignoring a master with an old epoch; restart this worker if the journal was reset', fields);
    }
    session.send({ register: { ...this.identity, ...inventory } });
    log.info('a session with a master began', { ...fields, running: inventory.running.length });
    this.startHeartbeats(session, welcome);
  }

  private startHeartbeats(session: Session, { heartbeatMs, sessionTimeoutMs }: mapreduceV1.Welcome__Output): void {
    const idleMs = Math.max(heartbeatMs, Math.floor(sessionTimeoutMs / IDLE_HEARTBEATS_PER_TIMEOUT));
    this.heartbeats?.stop();
    this.heartbeats = new Ticker(this.parts, { busyUs: heartbeatMs * 1_000, idleUs: idleMs * 1_000 }, () => {
      session.send({ heartbeat: { progress: this.parts.pool.progress() } });
      if (!session.open) this.heartbeats?.stop();
      return this.ledger.holdsJobs;
    });
    this.heartbeats.wake();
  }

  private accept(task: Task, { master }: Session): void {
    const { jobId, traceparent } = required(task.program, 'program');
    this.ledger.assigned(jobId, task.attempt);
    this.heartbeats?.wake();
    const attributes = { 'synod.job': jobId, 'synod.attempt': task.attempt };
    const span = this.parts.tracer?.resume(traceparent, 'sources' in task ? 'job.reduce' : 'job.map', attributes);
    if (span !== undefined) this.spans.set(task.attempt, span);
    // A full disk or an unreachable master fails only the attempt, because another worker may succeed.
    this.run(task, master).catch((error: unknown) => this.report(task.attempt, machineFault(error)));
  }

  private async run(task: Task, master: string): Promise<void> {
    const { files, pool, outputs, owner, fetchBundle } = this.parts;
    const { attempt, careful } = task;
    const { jobId: job, bundleSha256 } = required(task.program, 'program');
    files.open(job);
    const bundle = bundleSha256 && (await files.bundle(job, () => fetchBundle(master, bundleSha256)));
    if (!this.ledger.isRunning(attempt)) return this.endSpan(attempt, STOPPED);
    if ('sources' in task) this.traceShuffle(task);
    const traceparent = this.spans.get(attempt)?.traceparent;
    const plain = orderOf(task, { bundle, outputs, runFile: files.runFile(job, attempt) });
    const order = { ...(owner === undefined ? plain : withGrants(owner, job, plain)), traceparent };
    const end = await pool.run({ job, order, careful, print: (text) => this.logs.append(job, attempt, text) });
    const { output, token } = order;
    if (end.kind !== 'finished' || !this.ledger.isRunning(attempt)) {
      if (output.kind === 'shuffle') files.remove(output.runFile);
      // The master removes the objects of all attempts at the end of the job.
      else if (output.kind === 'file' && !isS3(output.path)) files.remove(output.path);
    } else if (end.run !== undefined && output.kind === 'shuffle') {
      const inline = end.run.inline === undefined ? undefined : Buffer.from(end.run.inline, 'base64');
      outputs.add(attempt, { path: output.runFile, inline, offsets: end.run.offsets, token });
    }
    this.report(attempt, end);
  }

  /** Records what a reduce attempt fetches. Its executor records no spans, so the span has no duration. */
  private traceShuffle(task: mapreduceV1.RunReduce__Output): void {
    const { attempt, sources, partition, partitionEnd } = task;
    const span = this.spans.get(attempt)?.child('job.shuffle', {
      'synod.partitions': partitionEnd - partition,
      'synod.outputs': sources.reduce((sum, { attempts }) => sum + attempts.length, 0),
      'synod.workers': sources.length,
    });
    span?.end();
  }

  /** Reports the outcome of an attempt. Ignores any further outcome of the same attempt. */
  private report(attempt: AttemptId, end: AttemptEnd): void {
    this.endSpan(attempt, end);
    const report = reportOf(attempt, end);
    const leaves = this.parts.outputs.find(attempt) === undefined ? 'nothing' : 'map-output';
    if (!this.ledger.ended(attempt, report, leaves)) return;
    // While every slot has further attempts in the queue, the worker does not need the master's answer yet.
    if (end.kind === 'finished' && this.parts.pool.queued >= this.identity.slots)
      this.ledger.session?.sendSoon({ report });
    else this.ledger.session?.send({ report });
  }

  /**
   * Ends an attempt's trace span. A stopped attempt is not marked as an error, because it usually just lost the race to another attempt.
   */
  private endSpan(attempt: AttemptId, end: AttemptEnd): void {
    const span = this.spans.get(attempt);
    if (span === undefined) return;
    const counters = end.kind === 'finished' ? end.counters : undefined;
    const records = counters && (counters['map-input-records'] ?? 0) + (counters['reduce-input-pairs'] ?? 0);
    const failure = end.kind === 'failed' ? end.failure.kind : end.kind === 'fetch-failed' ? end.kind : undefined;
    span.end(failure, {
      'synod.outcome': end.kind,
      'synod.records': records,
      'synod.shuffled': counters?.['shuffle-bytes'],
    });
    this.spans.delete(attempt);
  }

  private halt(attempt: AttemptId): void {
    this.parts.pool.stop(attempt);
    this.report(attempt, STOPPED);
  }

  private discard(attempt: AttemptId): void {
    const { outputs, files } = this.parts;
    const output = outputs.find(attempt);
    if (output === undefined) return;
    this.ledger.discarded(attempt);
    outputs.drop(attempt);
    files.remove(output.path);
  }

  private forget(job: JobId): void {
    const { pool, outputs, files } = this.parts;
    for (const attempt of this.ledger.forget(job).outputs) outputs.drop(attempt);
    pool.release(job);
    files.close(job);
  }

  private sendLogs({ request, jobId }: mapreduceV1.ReadLogs__Output, session: Session): void {
    const logs = this.logs.read(jobId).map((log) => ({ ...log, nodeId: this.identity.nodeId }));
    session.send({ logs: { request, logs } });
  }
}
