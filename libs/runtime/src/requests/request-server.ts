import type { Caller, Identify } from '../network/caller';
import type { Cancel, Clock, Timers } from '../time/clock';
import { SynodError } from '../errors';
import { checkGreeting } from '../network/greeting';
import { verifiedOrigin } from '../network/origin';
import { BulkRests } from '../overload/bulk-rests';
import type { Scheduler, Starter } from '../overload/scheduler';
import { type Demand, exceedsShare, type Lane, SHED, type Task, URGENT, type Work } from '../overload/task';
import { LARGE_WRITE_BYTES } from '../overload/write-credit';
import {
  type ErrorResponse,
  kindOf,
  type Numbered,
  type RemoteError,
  requestName,
  type RequestProtocol,
  duringRequest,
} from './request-protocol';
import type { Tracer } from '../telemetry/tracer';
import type { Connection, ConnectionHandler, Transport } from '../network/transport';

/** Interval between keep-alive messages from the server while a request is in progress. */
const SIGN_US = 200_000;
/** Time without a heartbeat timer being set after which a connection counts as quiet. */
const QUIET_US = 2 * SIGN_US;
/** Request id that marks a response as a heartbeat from the server, rather than the answer to a request. */
const NO_REQUEST = 0;
/** Longest wait of a request in a queue. A client that sends no time limit asks again after 2 s. */
const PATIENCE_US_MAX = 1_000_000;
/** Size of the unread answers of a connection at which no further one is built for it. */
const UNSENT_BYTES_MAX = 16 << 20;
/** Credit of all connections together, as a multiple of the writes that may run. The excess waits here, so that the node is never idle. */
const CREDIT_WINDOWS = 1.5;

/** Metrics hooks for the requests that a server answers. */
export interface RequestObserver {
  /** Returns the time on the node's monotonic clock. */
  nowUs(): number;
  /** Called for each answer. @param result `ok`, or the kind of the error */
  ended(protocol: string, kind: string, result: string, startedUs: number): void;
}

/** Circumstances of an answered request. */
export interface ServedRequest {
  /** Verified origin; see origin.ts. */
  readonly origin: string;
  readonly peer: string;
  readonly arrivedUs: number;
  readonly answeredUs: number;
  /** Processor time of its long slices. */
  readonly slicedUs: number;
  /** Work that its handler was given. */
  readonly work: Work;
}

interface ServerPorts {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tracer?: Tracer | undefined;
  readonly requests?: RequestObserver | undefined;
}

/** Scheduler of a node, and the rule by which requests enter it. */
interface Schedule<Req> {
  readonly scheduler: Scheduler;
  readonly clock: Clock;
  /** Returns undefined for an urgent request, which starts at once. */
  readonly demandOf: (request: Req) => Demand | undefined;
  /** Called for each request that is refused or dropped before its start. */
  readonly refused?: (request: Req) => void;
}

interface ServerOptions<Req, Res> {
  /** Maximum number of concurrent requests across all connections. Further requests fail with `overloaded`; see `exceedsShare`. */
  readonly inflightMax: number;
  /** If absent, all requests are urgent. */
  readonly schedule?: Schedule<Req>;
  readonly identify?: Identify;
  /** Returns the id of this node's cluster, or undefined while the id is unknown. */
  readonly clusterId?: () => string | undefined;
  /** Returns the cluster's store version, or undefined while it is unknown. An SDK that does not support it is refused. */
  readonly storeVersion?: () => number | undefined;
  /** Returns a sentence about what the node waits for, if anything. Heartbeats carry it, so that a client's error can name the cause. */
  readonly obstacle?: () => string | undefined;
  /** Reports whether the open requests may never end. The server then sends no heartbeats, so that its clients go elsewhere. */
  readonly isStuck?: () => boolean;
  /** Called for each answer, also for a refusal. Needs a `schedule`. */
  readonly answered?: (request: Req, answer: Res | ErrorResponse, served: ServedRequest) => void;
  /** Called with every thrown error that is not a `SynodError`. */
  readonly failed?: (error: unknown) => void;
}

type Handler<Req, Res> = (request: Req, caller: Caller | undefined, work: Work) => Promise<Res | ErrorResponse>;

interface Server<Req, Res> extends ServerOptions<Req, Res> {
  readonly ports: ServerPorts;
  readonly name: string;
  readonly protocol: RequestProtocol<Req, Res>;
  readonly handle: Handler<Req, Res>;
  readonly sendsHeartbeats: boolean;
  readonly rests: BulkRests;
  inflight: number;
  /** Number of connections with an unanswered large write. */
  largeWriters: number;
}

/** Accepts connections for a request protocol. Calls `handle` for each request, and sends back the returned response or the thrown error. */
export function serveRequests<Req, Res extends { readonly kind: string }>(
  ports: ServerPorts,
  protocol: RequestProtocol<Req, Res>,
  handle: Handler<Req, Res>,
  options: ServerOptions<Req, NoInfer<Res>>,
): void {
  const sendsHeartbeats = protocol.longPollUs === undefined;
  const server: Server<Req, Res> = {
    ...options,
    ports,
    name: protocol.name,
    protocol,
    handle,
    sendsHeartbeats,
    rests: new BulkRests(),
    inflight: 0,
    largeWriters: 0,
  };
  ports.transport.serve(protocol, (connection) => new ServedConnection(server, connection), options.identify);
}

/** Server's end of one connection. */
class ServedConnection<Req, Res extends { readonly kind: string }> implements ConnectionHandler<Numbered<Req>> {
  isClosed = false;
  /** Unanswered requests by id, oldest first. An urgent request has no task. */
  private readonly open = new Map<number, RequestTask<Req, Res> | undefined>();
  private inflight = 0;
  private largeWrites = 0;
  private latestId = NO_REQUEST;
  /** Whether a part of the next request has come in since the last heartbeat. */
  private isArriving = false;
  private isSigning = false;
  private signTimerSetUs = -Infinity;
  /** Function that cancels the heartbeat timer of a quiet connection; undefined for a busy one. */
  private cancelSign: Cancel | undefined;
  /** Origin of the latest request. That of a client never changes. */
  private latest = { given: undefined as string | undefined, user: undefined as string | undefined, verified: '' };

  constructor(
    private readonly server: Server<Req, Res>,
    readonly connection: Connection<Numbered<Res | ErrorResponse>>,
  ) {}

  receive(request: Numbered<Req>): void {
    this.isArriving = false;
    if (request.cancels) return this.open.get(request.id)?.cancel();
    this.latestId = request.id;
    const { server } = this;
    const { schedule } = server;
    const arrivedUs = schedule?.clock.monotonicUs() ?? server.ports.requests?.nowUs() ?? 0;
    const demand = schedule?.demandOf(request.body);
    // An urgent request releases what others wait for, so it counts like that of a light connection.
    const own = schedule !== undefined && demand === undefined ? 0 : this.inflight;
    const isRefused = exceedsShare(server.inflightMax, server.inflight, own);
    server.inflight++;
    this.inflight++;
    if (isRefused) return this.refuse(request, arrivedUs, SHED);
    if (!this.isSigning && server.sendsHeartbeats) this.signLater();
    const task = schedule && demand && new RequestTask(this, schedule, request, demand, arrivedUs);
    this.open.set(request.id, task);
    if (task !== undefined) server.rests.arrived(task, arrivedUs);
    if (task?.isLargeWrite === true) this.countLargeWrite(1);
    if (task === undefined) void this.run(request, arrivedUs, undefined);
    else schedule?.scheduler.admit(task, task);
  }

  /** A large request can take seconds to arrive. Without heartbeats, its client would hang up, and send all of it again. */
  arriving(): void {
    this.isArriving = true;
    if (!this.isSigning && this.server.sendsHeartbeats) this.signLater();
  }

  closed(): void {
    this.isClosed = true;
  }

  async run(request: Numbered<Req>, arrivedUs: number, task: RequestTask<Req, Res> | undefined): Promise<void> {
    const { clusterId, failed } = this.server;
    let body: Res | ErrorResponse;
    try {
      if (clusterId !== undefined) checkCluster(request.clusterId, clusterId());
      this.checkRelease(request);
      body = await this.handle(request, task ?? URGENT);
    } catch (error) {
      if (!(error instanceof SynodError)) failed?.(error);
      return this.fail(request, arrivedUs, error);
    } finally {
      task?.finish();
    }
    const { rests, ports } = this.server;
    const restUs = task?.isBulk === true ? rests.restUs(task, arrivedUs, ports.clock.monotonicUs()) : 0;
    if (restUs > 0) await new Promise<void>((resolve) => ports.timers.after(restUs, resolve));
    this.answer(request, arrivedUs, body);
  }

  refuse(request: Numbered<Req>, arrivedUs: number, error: SynodError): void {
    this.server.schedule?.refused?.(request.body);
    this.fail(request, arrivedUs, error);
  }

  originOf({ origin: given }: Numbered<Req>): string {
    const { caller } = this.connection;
    if (given !== this.latest.given || caller?.user !== this.latest.user)
      this.latest = { given, user: caller?.user, verified: verifiedOrigin(caller, given) };
    return this.latest.verified;
  }

  /** Counts a large write in or out. */
  countLargeWrite(change: 1 | -1): void {
    this.server.largeWriters += Math.sign(this.largeWrites + change) - Math.sign(this.largeWrites);
    this.largeWrites += change;
  }

  /** Checks every request, because a connection outlasts an upgrade. An SDK names its cluster, and a client of plain gRPC need not. */
  private checkRelease({ clusterId }: Numbered<Req>): void {
    const { storeVersion } = this.server;
    const greeting = this.connection.caller?.greeting;
    if (storeVersion !== undefined && greeting !== undefined && clusterId !== undefined)
      checkGreeting(greeting, storeVersion());
  }

  /** Returns this connection's share of the lane for writes; undefined if the sender need not hold back. */
  private creditBytes(): number | undefined {
    const { schedule, largeWriters } = this.server;
    const windowBytes = this.largeWrites > 0 ? schedule?.scheduler.windowIfFull('write') : undefined;
    return windowBytes && Math.ceil((CREDIT_WINDOWS * windowBytes) / largeWriters);
  }

  private fail(request: Numbered<Req>, arrivedUs: number, cause: unknown): void {
    const { name, schedule } = this.server;
    const error = remoteError(cause);
    if (error.kind === 'overloaded')
      schedule?.scheduler.shedding.note(
        requestName(name, kindOf(request.body)),
        this.connection.caller?.peer ?? 'unknown',
        this.originOf(request),
      );
    this.answer(request, arrivedUs, { kind: 'error', error });
  }

  private handle({ body, traceparent }: Numbered<Req>, work: Work): Promise<Res | ErrorResponse> {
    const { ports, name, handle } = this.server;
    const { caller } = this.connection;
    if (traceparent === undefined) return handle(body, caller, work);
    const span = ports.tracer?.resume(traceparent, requestName(name, kindOf(body)), {}, 'server');
    if (span === undefined) return handle(body, caller, work);
    return duringRequest(span, this.server.protocol, body, () => handle(body, caller, work));
  }

  private answer(request: Numbered<Req>, arrivedUs: number, body: Res | ErrorResponse): void {
    const { server, connection } = this;
    server.inflight--;
    this.inflight--;
    if (this.inflight === 0 && this.cancelSign !== undefined) this.stopSigning();
    if (server.answered !== undefined) this.report(request, arrivedUs, body);
    this.open.delete(request.id);
    const result = body.kind === 'error' ? (body as ErrorResponse).error.kind : 'ok';
    server.ports.requests?.ended(server.name, kindOf(request.body), result, arrivedUs);
    if (connection.send({ id: request.id, body })) return;
    // The client has disconnected, or its queue is full. Closing makes its requests fail at once, and not only after their time limit.
    connection.close();
    this.closed();
  }

  private report(request: Numbered<Req>, arrivedUs: number, body: Res | ErrorResponse): void {
    const { schedule, answered, failed } = this.server;
    if (schedule === undefined) return;
    const task = this.open.get(request.id);
    const answeredUs = schedule.clock.monotonicUs();
    try {
      answered?.(request.body, body, {
        origin: this.originOf(request),
        peer: this.connection.caller?.peer ?? 'unknown',
        arrivedUs,
        answeredUs,
        slicedUs: task?.lane === 'long' ? schedule.scheduler.slicedUsOf(task, answeredUs) : 0,
        work: task ?? URGENT,
      });
    } catch (error) {
      // A bug in the counting must not cost the caller its answer.
      failed?.(error);
    }
  }

  private stopSigning(): void {
    this.cancelSign?.();
    this.cancelSign = undefined;
    this.isSigning = false;
  }

  /**
   * Sets the heartbeat timer. The requests of a busy connection share one timer. A quiet connection cancels its timer with the answer,
   * because the timer would wake an idle node for nothing (invariant `idle-node-rests`).
   */
  private signLater(): void {
    const { clock, timers } = this.server.ports;
    const nowUs = clock.monotonicUs();
    this.isSigning = true;
    const cancel = timers.after(SIGN_US, () => {
      this.isSigning = this.inflight > 0 || this.isArriving;
      if (!this.isSigning) return;
      const [oldestId = this.isArriving ? this.latestId + 1 : undefined] = this.open.keys();
      this.isArriving = false;
      const creditBytes = this.creditBytes();
      const error: RemoteError = {
        kind: 'unavailable',
        message: this.server.obstacle?.() ?? '',
        ...(oldestId && { oldestId }),
        ...(creditBytes && { creditBytes }),
      };
      if (this.server.isStuck?.() !== true) this.connection.send({ id: NO_REQUEST, body: { kind: 'error', error } });
      this.signLater();
    });
    this.cancelSign = nowUs - this.signTimerSetUs > QUIET_US ? cancel : undefined;
    this.signTimerSetUs = nowUs;
  }
}

/** Request on its way through the scheduler. */
class RequestTask<Req, Res extends { readonly kind: string }> implements Task, Starter, Work {
  readonly lane: Lane;
  readonly bytes: number;
  readonly patienceUs: number;
  readonly timeoutUs: number;
  readonly isLargeWrite: boolean;
  readonly isBulk: boolean;
  deadlineUs: number;
  slicedUs = 0;

  constructor(
    readonly flow: ServedConnection<Req, Res>,
    private readonly schedule: Schedule<Req>,
    private readonly request: Numbered<Req>,
    demand: Demand,
    private readonly arrivedUs: number,
  ) {
    const timeoutUs = (request.timeoutMs ?? Infinity) * 1_000;
    this.timeoutUs = timeoutUs;
    this.lane = demand.lane;
    this.bytes = demand.bytes;
    this.isLargeWrite = demand.lane === 'write' && demand.bytes >= LARGE_WRITE_BYTES;
    this.isBulk = demand.isBulk === true;
    // A request may wait twice: for its start, and for a slice.
    this.patienceUs = Math.min(PATIENCE_US_MAX, timeoutUs / 3);
    this.deadlineUs = arrivedUs + timeoutUs;
  }

  get origin(): string {
    return this.flow.originOf(this.request);
  }

  times(): { readonly timeUs: number; readonly cpuUs: number } {
    const nowUs = this.schedule.clock.monotonicUs();
    return { timeUs: nowUs - this.arrivedUs, cpuUs: this.schedule.scheduler.slicedUsOf(this, nowUs) };
  }

  cancel(): void {
    this.deadlineUs = -Infinity;
  }

  isAbandoned(): boolean {
    return this.flow.isClosed || this.schedule.clock.monotonicUs() >= this.deadlineUs;
  }

  start(): void {
    void this.flow.run(this.request, this.arrivedUs, this);
  }

  finish(): void {
    if (this.isLargeWrite) this.flow.countLargeWrite(-1);
    this.schedule.scheduler.finish(this);
  }

  refuse(error: SynodError): void {
    if (this.isLargeWrite) this.flow.countLargeWrite(-1);
    this.flow.refuse(this.request, this.arrivedUs, error);
  }

  slice(lane?: Lane): Promise<void> | undefined {
    const slice = this.schedule.scheduler.slice(this, lane);
    return slice === undefined ? this.unlessCongested() : slice.then(() => this.unlessCongested());
  }

  private unlessCongested(): Promise<never> | undefined {
    return (this.flow.connection.unsentBytes ?? 0) < UNSENT_BYTES_MAX ? undefined : Promise.reject(SHED);
  }
}

/**
 * Converts an error into the form that is sent to the client. Any error that is not a `SynodError` is a bug of the server. Its text is not
 * sent, because it may contain secrets; it appears only in the server's log.
 */
function remoteError(error: unknown): RemoteError {
  if (!(error instanceof SynodError)) {
    return { kind: 'outcome-unknown', message: 'the server failed on this request; see its log for the cause' };
  }
  const { kind, message, details } = error;
  const { hint, reason, namespace } = details;
  return {
    kind,
    message,
    ...(hint !== undefined && { hint }),
    ...(reason && { reason }),
    ...(namespace && { namespace }),
  };
}

/**
 * Rejects a request that is meant for another cluster (invariant `requests-stay-in-their-cluster`).
 * This check protects a cluster restored from a backup. Such a cluster has lost the records that detect duplicate requests, so it could
 * apply a write twice when a client of the old cluster retries.
 * @throws {SynodError} `unavailable`, so that the client tries its other addresses
 */
function checkCluster(wanted: string | undefined, own: string | undefined): void {
  if (wanted === undefined || wanted === own) return;
  if (own === undefined) throw new SynodError('unavailable', 'the node has not joined its cluster yet');
  throw new SynodError(
    'unavailable',
    'the node belongs to another cluster than this client; if the cluster was restored or replaced, connect again',
    { reason: 'other-cluster' },
  );
}
