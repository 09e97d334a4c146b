import { onAbort } from './call';
import type { Caller, Identify, TokenSource } from './caller';
import type { Cancel, Clock, Timers } from './clock';
import { SynodError, type ErrorKind } from './errors';
import type { Random } from './random';
import { serverAttributes, type Span, type SpanAttributes, type Tracer } from './tracer';
import type { Connection, ConnectionHandler, Protocol, Transport } from './transport';

/** Request or response tagged with a correlation id. Ids are unique per connection. */
export interface Numbered<T> {
  readonly id: number;
  readonly body: T;
  /** Id of the cluster that must handle the request. If the id is absent, any cluster accepts the request. */
  readonly clusterId?: string | undefined;
  /** W3C trace context of a request. Absent unless the request belongs to a sampled trace. */
  readonly traceparent?: string | undefined;
}

/** Request-response protocol. The server sends exactly one response per request. */
export type RequestProtocol<Req, Res> = Protocol<Numbered<Req>, Numbered<Res | ErrorResponse>>;

/** `SynodError` in the form in which the server sends it to a client. */
export interface RemoteError {
  readonly kind: ErrorKind;
  readonly message: string;
  /** Address of the node to try instead. Only for errors of kind `not-leader`. */
  readonly hint?: string;
}

/** Error response. The server may send it in place of any other response. The connection stays open for further requests. */
export interface ErrorResponse {
  readonly kind: 'error';
  readonly error: RemoteError;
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
  return details.hint === undefined ? { kind, message } : { kind, message, hint: details.hint };
}

/** Converts an error response into the `SynodError` that the caller receives. */
function thrownError(error: RemoteError): SynodError {
  return new SynodError(error.kind, error.message, error.hint === undefined ? {} : { hint: error.hint });
}

const BACKOFF_MIN_US = 50_000;
/** Maximum pause before reconnecting, in microseconds. A longer pause would turn a short network failure into an outage. */
const BACKOFF_MAX_US = 250_000;

/** Interval between keep-alive messages from the server while a request is in progress. */
const SIGN_US = 200_000;
/** Interval between a client's checks for a silent server. */
const CHECK_US = 250_000;
/** Number of consecutive failed liveness checks before the client closes the connection. */
const SILENT_CHECKS_MAX = 4;
/** Request id that marks a response as a heartbeat from the server, rather than the answer to a request. */
const NO_REQUEST = 0;

/** Maximum number of in-flight requests. Further requests fail with `overloaded`. */
const INFLIGHT_MAX = 4_096;

interface RequestOptions {
  readonly timeoutUs: number;
  /** Signal that ends the wait for the response. */
  readonly signal?: AbortSignal | undefined;
  readonly clusterId?: string | undefined;
}

interface Waiting<Res> {
  readonly resolve: (response: Res) => void;
  readonly reject: (error: SynodError) => void;
  readonly timeoutUs: number;
  readonly deadlineUs: number;
  readonly cancelAbort: Cancel | undefined;
}

/**
 * Client that sends requests to one node. All requests share one connection, which the first request opens.
 *
 * Invariant `silence-ends-a-request`: the server sends a heartbeat every `SIGN_US` while it handles a request. A waiting client closes the
 * connection after about 1 s of silence. This detects a suspended server, whose connections stay open, and still allows long requests.
 *
 * If the connection breaks, all pending requests fail with `outcome-unknown`. New requests fail with `unavailable` for 50 to 250 ms. After
 * this pause, the next request opens a new connection.
 */
export class RequestStream<Req, Res extends { readonly kind: string }> {
  /** Access token with which this stream was opened. To use a new token, the client must open a new stream. */
  readonly token: string | undefined;
  private connection: Connection<Numbered<Req>> | undefined;
  private readonly waiting = new Map<number, Waiting<Exclude<Res, ErrorResponse>>>();
  private nextId = 1;
  private closed = false;
  private brokenUntilUs = 0;
  private brokenReason = '';
  /** Whether the client has sent a request since the last message from the server. A request timeout does not reset this flag. */
  private unanswered = false;
  /** Number of consecutive liveness checks that found the server silent. */
  private silentChecks = 0;
  private cancelCheck: Cancel | undefined;
  /** One timer for all time limits. It stays set after its request has ended, so that most requests set no timer. */
  private alarm: { readonly atUs: number; readonly cancel: Cancel } | undefined;

  constructor(
    private readonly ports: {
      readonly transport: Transport;
      readonly clock: Clock;
      readonly timers: Timers;
      readonly random: Random;
      readonly tokens?: TokenSource | undefined;
      readonly tracer?: Tracer | undefined;
    },
    private readonly protocol: RequestProtocol<Req, Res>,
    readonly address: string,
    /**
     * Whether pending requests fail when the server stops responding. The check can mistake a busy server for a dead one. Callers with
     * their own failure detector should pass false.
     */
    private readonly endsAtSilence = true,
  ) {
    this.token = ports.tokens?.token;
  }

  get inflight(): number {
    return this.waiting.size;
  }

  /** Whether the client considers itself connected. If not, the next request reconnects. */
  get isOpen(): boolean {
    return this.connection !== undefined;
  }

  /**
   * Sends a request and returns the response.
   * @throws {SynodError} the error that the server returned; `unavailable` or `overloaded` if the request was certainly not sent;
   * `outcome-unknown` if the connection broke, the timeout expired or the signal aborted after the request was sent
   */
  request(body: Req, options: RequestOptions): Promise<Exclude<Res, ErrorResponse>> {
    const parent = this.ports.tracer?.active();
    return parent === undefined ? this.send(body, options) : this.sendTraced(body, options, parent);
  }

  close(): void {
    this.closed = true;
    this.connection?.close();
    this.disconnect('this end closed');
  }

  private sendTraced(body: Req, options: RequestOptions, parent: Span): Promise<Exclude<Res, ErrorResponse>> {
    const attributes = { ...spanAttributes(body), ...serverAttributes(this.address) };
    const span = parent.child(requestName(this.protocol.name, kindOf(body)), attributes, 'client');
    return span.during(() => this.send(body, options, span.traceparent));
  }

  private send(body: Req, options: RequestOptions, traceparent?: string): Promise<Exclude<Res, ErrorResponse>> {
    if (this.closed) return refuse('unavailable', `the stream to ${this.address} is closed`);
    if (this.waiting.size >= INFLIGHT_MAX) {
      return refuse('overloaded', `${INFLIGHT_MAX} requests to ${this.address} are in flight; back off`);
    }
    const connection = this.connected();
    if (connection === undefined) return Promise.reject(this.unreachable(this.brokenReason));
    const id = this.nextId++;
    if (!connection.send({ id, body, clusterId: options.clusterId, traceparent }))
      return refuse('overloaded', `the queue to ${this.address} is full; back off`);
    return new Promise((resolve, reject) => {
      const { timeoutUs, signal } = options;
      const deadlineUs = this.ports.clock.monotonicUs() + timeoutUs;
      const cancelAbort = signal && onAbort(signal, () => this.giveUp(id, 'before the call was aborted'));
      this.waiting.set(id, { resolve, reject, timeoutUs, deadlineUs, cancelAbort });
      this.setAlarm(deadlineUs);
      this.unanswered = true;
      if (this.endsAtSilence) this.cancelCheck ??= this.checkLater();
    });
  }

  private giveUp(id: number, why: string): void {
    this.take(id)?.reject(new SynodError('outcome-unknown', `${this.address} did not answer ${why}`));
  }

  private setAlarm(atUs: number): void {
    if (atUs >= (this.alarm?.atUs ?? Infinity)) return;
    this.alarm?.cancel();
    const { clock, timers } = this.ports;
    this.alarm = { atUs, cancel: timers.after(Math.max(0, atUs - clock.monotonicUs()), () => this.expire()) };
  }

  private clearAlarm(): void {
    this.alarm?.cancel();
    this.alarm = undefined;
  }

  /** Fails the requests whose time limit has passed. */
  private expire(): void {
    this.alarm = undefined;
    const nowUs = this.ports.clock.monotonicUs();
    let nextUs = Infinity;
    for (const [id, { timeoutUs, deadlineUs }] of this.waiting) {
      if (deadlineUs <= nowUs) this.giveUp(id, `in ${timeoutUs / 1000} ms`);
      else nextUs = Math.min(nextUs, deadlineUs);
    }
    this.setAlarm(nextUs);
  }

  private connected(): Connection<Numbered<Req>> | undefined {
    if (this.connection !== undefined) return this.connection;
    if (this.ports.clock.monotonicUs() < this.brokenUntilUs) return undefined;
    this.connection = this.ports.transport.connect(
      this.protocol,
      this.address,
      {
        receive: (response) => this.settle(response),
        closed: (reason, refused, rejection) =>
          // A refused connection has carried no request.
          this.disconnect(reason, refused === true ? this.unreachable(reason) : rejection),
      },
      this.token,
    );
    return this.connection;
  }

  /** Periodically checks that the server is alive while a request is unanswered. */
  private checkLater(): Cancel {
    this.silentChecks = 0;
    const check = (): void => {
      if (this.waiting.size === 0 && !this.unanswered) {
        this.cancelCheck = undefined;
        this.clearAlarm();
      } else if (++this.silentChecks > SILENT_CHECKS_MAX) {
        this.connection?.close();
        this.disconnect('the other end fell silent');
      } else this.cancelCheck = this.ports.timers.after(CHECK_US, check);
    };
    return this.ports.timers.after(CHECK_US, check);
  }

  private settle(response: Numbered<Res | ErrorResponse>): void {
    this.silentChecks = 0;
    this.unanswered = false;
    const waiting = this.take(response.id);
    if (waiting === undefined) return; // The request has timed out, or the response is a sign of life.
    const body = response.body;
    if (isError(body)) waiting.reject(thrownError(body.error));
    else waiting.resolve(body as Exclude<Res, ErrorResponse>);
  }

  /** Ends the wait for a response, and returns the waiting caller. */
  private take(id: number): Waiting<Exclude<Res, ErrorResponse>> | undefined {
    const waiting = this.waiting.get(id);
    this.waiting.delete(id);
    waiting?.cancelAbort?.();
    return waiting;
  }

  private unreachable(reason: string): SynodError {
    return new SynodError('unavailable', `${this.address} is not reachable: ${reason}`);
  }

  private disconnect(reason: string, rejection?: SynodError): void {
    this.connection = undefined;
    this.unanswered = false;
    this.cancelCheck?.();
    this.cancelCheck = undefined;
    this.clearAlarm();
    this.brokenReason = reason;
    const backoff = BACKOFF_MIN_US + this.ports.random.below(BACKOFF_MAX_US - BACKOFF_MIN_US);
    // A pause would hide bad credentials behind `unavailable`.
    if (rejection?.kind !== 'unauthenticated') this.brokenUntilUs = this.ports.clock.monotonicUs() + backoff;
    for (const id of this.waiting.keys()) {
      this.take(id)?.reject(
        rejection ?? new SynodError('outcome-unknown', `the connection to ${this.address} broke: ${reason}`),
      );
    }
  }
}

/** Metrics hooks for the requests that a server answers. */
export interface RequestObserver {
  nowUs(): number;
  /** Called for each answer. @param result `ok`, or the kind of the error */
  ended(protocol: string, kind: string, result: string, startedUs: number): void;
}

interface ServerPorts {
  readonly transport: Transport;
  readonly timers: Timers;
  readonly tracer?: Tracer | undefined;
  readonly requests?: RequestObserver | undefined;
}

const SIGN_OF_LIFE = { kind: 'error', error: { kind: 'unavailable', message: '' } } as const;

/**
 * Accepts connections for a request protocol. Calls `handle` for each request, and sends back the returned response or the thrown error.
 * @param options.inflightMax maximum number of concurrent requests across all connections; further requests fail with `overloaded`
 * @param options.clusterId returns the id of this node's cluster, or undefined while the id is unknown
 * @param options.failed called with every thrown error that is not a `SynodError`
 */
export function serveRequests<Req, Res extends { readonly kind: string }>(
  { transport, timers, tracer, requests }: ServerPorts,
  protocol: RequestProtocol<Req, Res>,
  handle: (request: Req, caller: Caller | undefined) => Promise<Res | ErrorResponse>,
  options: {
    readonly inflightMax: number;
    readonly identify?: Identify;
    readonly clusterId?: () => string | undefined;
    readonly failed?: (error: unknown) => void;
  },
): void {
  let inflight = 0;
  const handleTraced = ({ body, traceparent }: Numbered<Req>, caller: Caller | undefined) => {
    const span = tracer?.resume(traceparent, requestName(protocol.name, kindOf(body)), spanAttributes(body), 'server');
    return span === undefined ? handle(body, caller) : span.during(() => handle(body, caller));
  };
  const accept = (connection: Connection<Numbered<Res | ErrorResponse>>): ConnectionHandler<Numbered<Req>> => {
    /** Number of in-flight requests on this connection. */
    let handled = 0;
    let signing = false;
    const signLater = (): void => {
      signing = true;
      timers.after(SIGN_US, () => {
        signing = handled > 0;
        if (!signing) return;
        connection.send({ id: NO_REQUEST, body: SIGN_OF_LIFE });
        signLater();
      });
    };
    const answer = async (request: Numbered<Req>): Promise<void> => {
      inflight++;
      handled++;
      if (!signing) signLater();
      const startedUs = requests?.nowUs() ?? 0;
      let body: Res | ErrorResponse;
      try {
        if (options.clusterId !== undefined) checkCluster(request.clusterId, options.clusterId());
        const { caller } = connection;
        body = await (request.traceparent === undefined ? handle(request.body, caller) : handleTraced(request, caller));
      } catch (error) {
        if (!(error instanceof SynodError)) options.failed?.(error);
        body = { kind: 'error', error: remoteError(error) };
      } finally {
        inflight--;
        handled--;
      }
      requests?.ended(protocol.name, kindOf(request.body), isError(body) ? body.error.kind : 'ok', startedUs);
      // The response could not be sent, because the client has disconnected or its queue is full. Close the connection, so that the
      // client's requests fail at once and not only after their timeout.
      if (!connection.send({ id: request.id, body })) connection.close();
    };
    return {
      receive: (request) => {
        if (inflight >= options.inflightMax) {
          const error: RemoteError = { kind: 'overloaded', message: `${options.inflightMax} requests are in progress` };
          connection.send({ id: request.id, body: { kind: 'error', error } });
          requests?.ended(protocol.name, kindOf(request.body), error.kind, requests.nowUs());
          return;
        }
        void answer(request);
      },
      closed: () => undefined,
    };
  };
  transport.serve(protocol, accept, options.identify);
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
  throw new SynodError('unavailable', OTHER_CLUSTER);
}

const OTHER_CLUSTER =
  'the node belongs to another cluster than this client; if the cluster was restored or replaced, connect again';

/** Reports whether the last node that a failed call has tried belongs to another cluster. */
export function isFromOtherCluster(error: SynodError): boolean {
  return error.message.endsWith(OTHER_CLUSTER);
}

/** Returns the name of a request in spans and metrics, such as `Storage/mutate`. */
export function requestName(protocol: string, kind: string): string {
  return `${protocol.slice(protocol.lastIndexOf('.') + 1, protocol.lastIndexOf('/'))}/${kind}`;
}

function kindOf(request: unknown): string {
  return (request as { kind?: string }).kind ?? 'request';
}

function spanAttributes(request: unknown): SpanAttributes {
  return { 'synod.shard': (request as { shard?: number }).shard };
}

function isError(body: { readonly kind: string }): body is ErrorResponse {
  return body.kind === 'error';
}

function refuse(kind: ErrorKind, message: string): Promise<never> {
  return Promise.reject(new SynodError(kind, message));
}
