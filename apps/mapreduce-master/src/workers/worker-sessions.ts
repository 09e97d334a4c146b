import { type JobId, type SchedulerEvent, type WorkerId } from '@synod/mapreduce';
import type { mapreduceV1 } from '@synod/messages';
import { type Connection, type ConnectionHandler, OLDER_RELEASE_ADVICE } from '@synod/runtime';
import type { JobPayloads } from '../job';
import type { Ports } from '../ports';
import { type MasterMessage, PROTOCOL_VERSION, type WorkerMessage } from './session-protocol';
import { reportOf } from './task-messages';
import { WorkerPatience } from './worker-patience';

/** Interval at which workers send heartbeats while they hold work of a job. */
const HEARTBEAT_MS = 500;

export interface SessionPorts extends Ports {
  /** Time without messages after which a worker is considered lost, unless workers have been slow lately. */
  readonly sessionTimeoutMs: number;
  readonly refusesConnections: (address: string) => Promise<boolean>;
  /** Reports whether the registry shows a worker with a release that is too old. The hello does not tell. */
  readonly runsOlderRelease: (nodeId: string) => boolean;
  /** True if every account may read this node's log. The error of an attempt may quote a file, and then shows only in the job's status. */
  readonly isLogPublic?: boolean;
}

/** State of the master's stream to one worker. */
interface Session {
  readonly connection: Connection<MasterMessage>;
  /** Node id in the worker's hello. */
  nodeId?: string | undefined;
  /** Identity of the worker; absent until the worker registers. */
  worker?: { readonly id: WorkerId; readonly address: string };
  /**
   * Time since the worker's last message. It is counted in timer ticks, so that a pause of the master does not make the worker look silent.
   */
  silentMs: number;
  /**
   * Acknowledgements to send to the worker with the next message or tick. They can wait, because the worker needs them only to free memory.
   */
  readonly unsent: MasterMessage[];
  readonly logReaders: Map<number, (logs: readonly mapreduceV1.AttemptLog[]) => void>;
}

/**
 * Streams of all workers. A standby master keeps the streams open but idle. A leader turns their messages into events for the scheduler.
 */
export class WorkerSessions {
  private readonly greeted = new Set<Session>();
  private readonly registered = new Map<WorkerId, Session>();
  private term: { readonly epoch: number; readonly step: (event: SchedulerEvent<JobPayloads>) => void } | undefined;
  private logRequests = 0;
  private readonly patience: WorkerPatience;

  constructor(private readonly ports: SessionPorts) {
    this.patience = new WorkerPatience(ports.clock, ports.sessionTimeoutMs);
  }

  /** Additional time that a worker without a session gets to register. */
  get graceMs(): number {
    return this.patience.absence.extraUs / 1_000;
  }

  get size(): number {
    return this.greeted.size;
  }

  accept(connection: Connection<MasterMessage>): ConnectionHandler<WorkerMessage> {
    const session: Session = { connection, silentMs: 0, unsent: [], logReaders: new Map() };
    let first = true;
    return {
      receive: (message) => {
        if (first) this.greet(session, message);
        else if (this.greeted.has(session)) this.receive(session, message);
        first = false;
      },
      closed: (reason) => this.disconnect(session, reason),
    };
  }

  /** Starts a leadership term. Asks each connected worker, and each worker that connects later, to register with the new leader. */
  open(epoch: number, step: (event: SchedulerEvent<JobPayloads>) => void): void {
    this.term = { epoch, step };
    for (const session of this.greeted) this.welcome(session);
  }

  /** Closes all streams, because each stream belongs to one epoch. The workers connect again. */
  close(): void {
    this.term = undefined;
    for (const session of this.greeted) this.drop(session);
  }

  /**
   * Sends delayed messages, and declares silent workers lost.
   * @param elapsedMs time for which this master has run since the last call
   * @param pausedMs time for which it was stalled, and so could not accept a registration
   */
  tick(elapsedMs: number, pausedMs: number): void {
    this.patience.absence.recordDelay(pausedMs * 1_000);
    const limitMs = Math.round(this.patience.silence.us / 1_000);
    for (const session of this.greeted) {
      this.flush(session);
      session.silentMs += elapsedMs;
      if (session.silentMs <= limitMs) continue;
      this.drop(session);
      if (session.worker === undefined) continue;
      this.patience.recordMissing(session.worker.id, 'silence', session.silentMs * 1_000);
      this.lose(session.worker.id, `it was silent for ${limitMs} ms`);
    }
  }

  send(worker: WorkerId, message: MasterMessage): void {
    const session = this.registered.get(worker);
    if (session === undefined) return;
    session.unsent.push(message);
    if (!message.acknowledge) this.flush(session);
  }

  /** Yields the logs of a job from each connected worker in turn. */
  async *logsOf(jobId: JobId): AsyncGenerator<mapreduceV1.AttemptLog> {
    for (const worker of [...this.registered.keys()]) {
      const session = this.registered.get(worker);
      if (session === undefined) continue;
      const request = ++this.logRequests;
      const logs = new Promise<readonly mapreduceV1.AttemptLog[]>((resolve) =>
        session.logReaders.set(request, resolve),
      );
      this.send(worker, { readLogs: { request, jobId } });
      yield* await logs.finally(() => session.logReaders.delete(request));
    }
  }

  private flush(session: Session): void {
    if (session.unsent.splice(0).every((message) => session.connection.send(message))) return;
    // A lost message could leave a task unfinished forever. The next registration shows which messages have arrived.
    session.connection.close();
    this.ports.timers.after(0, () => this.disconnect(session, 'its queue is full'));
  }

  private greet(session: Session, { hello }: WorkerMessage): void {
    session.nodeId = hello?.nodeId;
    if (hello?.protocol === PROTOCOL_VERSION) {
      this.greeted.add(session);
      return this.welcome(session);
    }
    const reason = `the worker has protocol version ${hello?.protocol ?? 'unknown'} and the master ${PROTOCOL_VERSION}; run the same release on both`;
    this.refuse(session, reason);
  }

  private refuse(session: Session, reason: string): void {
    this.ports.log.warn('a worker was refused', { worker: session.nodeId, reason });
    session.connection.send({ refusal: { reason } });
    if (this.greeted.has(session)) this.disconnect(session, reason);
    else session.connection.close();
  }

  private welcome({ connection }: Session): void {
    if (this.term === undefined) return;
    connection.send({
      welcome: { epoch: this.term.epoch, heartbeatMs: HEARTBEAT_MS, sessionTimeoutMs: this.ports.sessionTimeoutMs },
    });
  }

  private receive(session: Session, { register, heartbeat, report, logs }: WorkerMessage): void {
    if (this.term === undefined) return;
    // Heartbeats are checked too, because a worker may connect before its entry in the registry is known here.
    if ((register || heartbeat) && this.ports.runsOlderRelease(session.nodeId ?? ''))
      return this.refuse(session, OLDER_RELEASE_ADVICE);
    this.patience.silence.recordDelay(session.silentMs * 1_000);
    if (register) this.patience.absence.recordDelay(session.silentMs * 1_000);
    session.silentMs = 0;
    if (session.worker === undefined) return register ? this.register(session, register) : undefined;
    const worker = session.worker.id;
    for (const { attempt, fraction } of heartbeat?.progress ?? [])
      this.term.step({ kind: 'progress', worker, attempt, fraction });
    if (logs) session.logReaders.get(logs.request)?.(logs.logs);
    if (!report) return;
    const fault = report.machineFault ?? report.pathError ?? report.fetchFailed;
    const reason = this.ports.isLogPublic === true ? 'see "synod mr show"' : fault?.reason;
    if (fault) this.ports.log.warn('an attempt failed', { attempt: report.attempt, worker, reason });
    this.term.step({ kind: 'report', worker, report: reportOf(report) });
  }

  private register(
    session: Session,
    { nodeId: node, incarnation, reports, ...rest }: mapreduceV1.Register__Output,
  ): void {
    for (const [id, earlier] of this.registered) if (id.startsWith(`${node}#`)) this.drop(earlier);
    const worker = `${node}#${incarnation}`;
    session.worker = { id: worker, address: rest.address };
    this.registered.set(worker, session);
    this.patience.recordReturn(worker);
    this.ports.log.info('a worker joined', { worker, slots: rest.slots, running: rest.running.length });
    this.term?.step({ kind: 'register', worker, node, reports: reports.map(reportOf), ...rest });
  }

  private disconnect(session: Session, reason: string): void {
    if (!this.greeted.has(session)) return;
    this.drop(session);
    if (session.worker === undefined) return;
    const { id: worker, address } = session.worker;
    this.ports.log.info('a worker has disconnected', { worker, reason });
    this.patience.recordMissing(worker, 'absence');
    this.term?.step({ kind: 'worker-disconnected', worker });
    this.ports
      .refusesConnections(address)
      .then((gone) => {
        if (gone && !this.registered.has(worker)) this.lose(worker, 'its process has ended');
      })
      .catch(this.ports.fault);
  }

  private lose(worker: WorkerId, reason: string): void {
    this.ports.log.warn('a worker is lost', { worker, reason });
    this.term?.step({ kind: 'worker-lost', worker, reason });
  }

  private drop(session: Session): void {
    this.greeted.delete(session);
    if (session.worker !== undefined) this.registered.delete(session.worker.id);
    session.connection.close();
    for (const resolve of session.logReaders.values()) resolve([]);
  }
}
