import { onAbort } from '../call';
import type { TokenSource } from '../network/caller';
import type { Cancel, Clock, Timers } from '../time/clock';
import { SynodError, type ErrorKind } from '../errors';
import { Patience } from '../time/patience';
import type { Delivery } from './failover';
import { LARGE_WRITE_BYTES, WriteCredit } from '../overload/write-credit';
import type { Random } from '../random/random';
import {
  type ErrorResponse,
  kindOf,
  type Numbered,
  type RemoteError,
  requestName,
  type RequestProtocol,
  duringRequest,
} from './request-protocol';
import { serverAttributes, type Span, type Tracer } from '../telemetry/tracer';
import type { Connection, Transport } from '../network/transport';

/** Converts an error response into the `SynodError` that the caller receives. */
function thrownError({ kind, message, hint, reason, namespace }: RemoteError): SynodError {
  return new SynodError(kind, message, {
    ...(hint !== undefined && { hint }),
    ...(reason && { reason }),
    ...(namespace && { namespace }),
  });
}

const BACKOFF_MIN_US = 50_000;
/** Maximum pause before reconnecting, in microseconds. A longer pause would turn a short network failure into an outage. */
const BACKOFF_MAX_US = 250_000;

/** Interval between a client's checks for a silent server. */
const CHECK_US = 250_000;
/** Usual length of the silence after which the client closes the connection. */
const SILENCE_US = 5 * CHECK_US;
/**
 * Longer limit for some of the connections to a server that stays silent. TCP, TLS and the first answer take several turns of the server.
 * If those never fitted into the limit, a slow server could never show that it is alive.
 */
const LONG_TRY = { every: 3, silenceUs: 4_000_000 };
/** Usual time for which a heartbeat proves that the server works on a request. */
const PROGRESS_US = 4 * CHECK_US;

/** Number of silent checks in a row that make a lapse: two or three of the server's heartbeats are missing. */
const LAPSE_CHECKS = 3;

/** Delay of a check from which this process counts as having stalled. */
const STALL_US = 50_000;

/** Maximum number of in-flight requests. Further requests fail with `overloaded`. */
const INFLIGHT_MAX = 4_096;

/** Longest time limit that a request can carry, in milliseconds. */
const TIMEOUT_MS_MAX = 0xffff_ffff;

interface RequestOptions {
  readonly timeoutUs: number;
  /** Time until which the wait goes on after `timeoutUs`, if the server is known to be slow, or reports that it works on the request. */
  readonly patientUntilUs?: number | undefined;
  /** Signal that ends the wait for the response. */
  readonly signal?: AbortSignal | undefined;
  readonly clusterId?: string | undefined;
  readonly origin?: string | undefined;
  /** Progress of a write that carries several calls, which may end while the write waits for credit. */
  readonly delivery?: Delivery | undefined;
}

interface Waiting<Res> {
  readonly resolve: (response: Res) => void;
  readonly reject: (error: SynodError) => void;
  readonly sentUs: number;
  deadlineUs: number;
  readonly patientUntilUs: number;
  readonly cancelAbort: Cancel | undefined;
  readonly delivery: Delivery | undefined;
}

/**
 * Client that sends requests to one node. All requests share one connection, which the first request opens.
 *
 * Invariant `silence-ends-a-request`: the server sends a heartbeat every 200 ms while it receives or handles a request. A waiting
 * client closes the connection after about 1 s of silence. This detects a suspended server, whose connections stay open, and still allows
 * long requests. A server that has been slow lately gets more time (`Patience`).
 *
 * If the connection breaks, all pending requests fail with `outcome-unknown`. New requests fail with `unavailable` for 50 to 250 ms. After
 * this pause, the next request opens a new connection.
 */
export class RequestStream<Req, Res extends { readonly kind: string }> {
  /** Access token with which this stream was opened. To use a new token, the client must open a new stream. */
  readonly token: string | undefined;
  /** Time of the latest message from the server, or at which the present connection was opened. */
  quietSinceUs = 0;
  /** Number of times that the server has answered only after a silence. The handshakes of a connection do not count. */
  lapses = 0;
  private hasAnswered = false;
  private connection: Connection<Numbered<Req>> | undefined;
  private readonly waiting = new Map<number, Waiting<Exclude<Res, ErrorResponse>>>();
  private readonly credit: WriteCredit;
  private nextId = 1;
  private closed = false;
  private brokenUntilUs = 0;
  private brokenReason = '';
  /** Whether the client has sent a request since the last message from the server. A request timeout does not reset this flag. */
  private unanswered = false;
  /** Number of consecutive liveness checks that found the server silent. */
  private silentChecks = 0;
  /** Number of connections that have ended in silence since the last message from the server. */
  private silentConnections = 0;
  private readonly patience: Patience;
  private cancelCheck: Cancel | undefined;
  private checkDueUs = 0;
  /** Content and arrival of the latest heartbeat. */
  private progress = { oldestId: Infinity, atUs: -Infinity };
  /** What the server waited for at its latest heartbeat, as a sentence; undefined if it named nothing. */
  private obstacle: string | undefined;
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
    private readonly endsAtSilence = protocol.longPollUs === undefined,
  ) {
    this.token = ports.tokens?.token;
    this.patience = new Patience(ports.clock, SILENCE_US);
    this.credit = new WriteCredit(ports);
  }

  get inflight(): number {
    return this.waiting.size;
  }

  /** Whether the client has a connection, and the server has answered since its last silence. */
  get isOpen(): boolean {
    return this.connection !== undefined && this.silentConnections === 0;
  }

  /**
   * Sends a request and returns the response.
   * @throws {SynodError} the error that the server returned; `unavailable` or `overloaded` if the request was certainly not sent;
   * `outcome-unknown` if the connection broke, the timeout expired or the signal aborted after the request was sent
   */
  request(body: Req, options: RequestOptions): Promise<Exclude<Res, ErrorResponse>> {
    const { tracer } = this.ports;
    const parent = tracer?.isTracing === true ? tracer.active() : undefined;
    return parent === undefined ? this.send(body, options) : this.sendTraced(body, options, parent);
  }

  close(): void {
    this.closed = true;
    this.connection?.close();
    this.disconnect('this end closed');
  }

  private sendTraced(body: Req, options: RequestOptions, parent: Span): Promise<Exclude<Res, ErrorResponse>> {
    const span = parent.child(requestName(this.protocol.name, kindOf(body)), serverAttributes(this.address), 'client');
    return duringRequest(span, this.protocol, body, () => this.send(body, options, span.traceparent || undefined));
  }

  private send(body: Req, options: RequestOptions, traceparent?: string): Promise<Exclude<Res, ErrorResponse>> {
    const bytes = this.protocol.deferrableBytes?.(body) ?? 0;
    return bytes < LARGE_WRITE_BYTES
      ? this.sendNow(body, options, traceparent)
      : this.sendOnCredit(body, bytes, options, traceparent);
  }

  private sendOnCredit(
    body: Req,
    bytes: number,
    options: RequestOptions,
    traceparent?: string,
  ): Promise<Exclude<Res, ErrorResponse>> {
    const { clock } = this.ports;
    const startUs = clock.monotonicUs();
    const endUs = options.patientUntilUs ?? startUs + options.timeoutUs;
    const { delivery } = options;
    if (delivery !== undefined) delivery.inDoubt = delivery.hasLostCopy === true;
    return this.credit.spend(bytes, endUs - startUs, options.signal, () => {
      if (delivery?.isWanted() === false) return refuse('overloaded', `${this.address} had no room for the write`);
      const timeoutUs = Math.min(options.timeoutUs, endUs - clock.monotonicUs());
      if (timeoutUs <= 0)
        return refuse('unavailable', `the time limit ended before a write to ${this.address} was sent`);
      if (delivery !== undefined) delivery.inDoubt = true;
      return this.sendNow(body, { ...options, timeoutUs }, traceparent);
    });
  }

  private sendNow(body: Req, options: RequestOptions, traceparent?: string): Promise<Exclude<Res, ErrorResponse>> {
    if (this.closed) return refuse('unavailable', `the stream to ${this.address} is closed`);
    if (this.waiting.size >= INFLIGHT_MAX) {
      return refuse('overloaded', `${INFLIGHT_MAX} requests to ${this.address} are in flight; back off`);
    }
    const connection = this.connected();
    if (connection === undefined) return Promise.reject(this.unreachable(this.brokenReason));
    const id = this.nextId++;
    const { timeoutUs, signal, clusterId, origin, delivery } = options;
    const sentUs = this.ports.clock.monotonicUs();
    const usualUs = sentUs + timeoutUs;
    const { patientUntilUs = usualUs } = options;
    const deadlineUs = Math.max(usualUs, Math.min(patientUntilUs, usualUs + this.patience.extraUs));
    const timeoutMs = Math.min(TIMEOUT_MS_MAX, Math.max(1, Math.ceil((patientUntilUs - sentUs) / 1_000)));
    if (!connection.send({ id, body, clusterId, traceparent, timeoutMs, origin }))
      return refuse('overloaded', `the queue to ${this.address} is full; back off`);
    return new Promise((resolve, reject) => {
      const cancelAbort = signal && onAbort(signal, () => this.giveUp(id, 'before the call was aborted'));
      this.waiting.set(id, { resolve, reject, sentUs, deadlineUs, patientUntilUs, cancelAbort, delivery });
      if (delivery !== undefined && this.obstacle !== undefined) delivery.obstacle = this.recentObstacle();
      this.setAlarm(deadlineUs);
      this.unanswered = true;
      if (this.endsAtSilence) this.cancelCheck ??= this.checkLater();
    });
  }

  private giveUp(id: number, why: string): void {
    const waiting = this.take(id);
    if (waiting === undefined) return;
    const { cancellation: body } = this.protocol;
    // The server knows the time limit, so only an earlier end is news.
    if (body !== undefined && this.ports.clock.monotonicUs() < waiting.patientUntilUs)
      this.connection?.send({ id, body, cancels: true });
    const obstacle = this.recentObstacle();
    const message = `${this.address} did not answer ${why}${obstacle === undefined ? '' : `; ${obstacle}`}`;
    waiting.reject(new SynodError('outcome-unknown', message));
  }

  private recentObstacle(): string | undefined {
    return this.ports.clock.monotonicUs() - this.progress.atUs < PROGRESS_US ? this.obstacle : undefined;
  }

  private noteObstacle(reported: string): void {
    if (reported === '' && this.obstacle === undefined) return;
    this.obstacle = reported === '' ? undefined : `${this.address} reported that ${reported}`;
    for (const { delivery } of this.waiting.values()) if (delivery !== undefined) delivery.obstacle = this.obstacle;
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
    this.excuseStall();
    const nowUs = this.ports.clock.monotonicUs();
    let nextUs = Infinity;
    const { oldestId, atUs } = this.progress;
    const provenUntilUs = atUs + PROGRESS_US + this.patience.extraUs;
    for (const [id, waiting] of this.waiting) {
      // Asking again for an answer that is on its way would only add to the load that delays it.
      if (id >= oldestId)
        waiting.deadlineUs = Math.max(waiting.deadlineUs, Math.min(waiting.patientUntilUs, provenUntilUs));
      const { sentUs, deadlineUs } = waiting;
      if (deadlineUs <= nowUs && deadlineUs - sentUs > (this.protocol.longPollUs ?? Infinity))
        return this.leaveSilent();
      if (deadlineUs <= nowUs) this.giveUp(id, `in ${Math.ceil((deadlineUs - sentUs) / 1000)} ms`);
      else nextUs = Math.min(nextUs, deadlineUs);
    }
    this.setAlarm(nextUs);
  }

  private connected(): Connection<Numbered<Req>> | undefined {
    if (this.connection !== undefined) return this.connection;
    if (this.ports.clock.monotonicUs() < this.brokenUntilUs) return undefined;
    this.quietSinceUs = this.ports.clock.monotonicUs();
    this.connection = this.ports.transport.connect(
      this.protocol,
      this.address,
      {
        receive: (response) => this.settle(response),
        closed: (reason, refused, rejection) => {
          if (refused === true) this.patience.recordExit();
          // A refused connection has carried no request.
          this.disconnect(reason, refused === true ? this.unreachable(reason) : rejection);
        },
      },
      this.token,
    );
    return this.connection;
  }

  /** Periodically checks that the server is alive while a request is unanswered. */
  private checkLater(): Cancel {
    const { clock } = this.ports;
    this.silentChecks = 0;
    this.checkDueUs = clock.monotonicUs() + CHECK_US;
    const check = (): void => {
      this.excuseStall();
      this.checkDueUs = clock.monotonicUs() + CHECK_US;
      if (this.waiting.size === 0 && !this.unanswered) {
        this.cancelCheck = undefined;
        this.clearAlarm();
      } else if (++this.silentChecks * CHECK_US >= this.silenceLimitUs) this.leaveSilent();
      else {
        this.cancelCheck = this.ports.timers.after(CHECK_US, check);
        // Callers do not wait for the end of a long try.
        if (this.silentChecks * CHECK_US >= this.patience.us)
          for (const id of this.waiting.keys()) this.giveUp(id, 'after it fell silent');
      }
    };
    return this.ports.timers.after(CHECK_US, check);
  }

  /** Extends the tries by a stall of this process, in which it has neither sent requests nor read answers. No call lasts longer for it. */
  private excuseStall(): void {
    const stallUs = this.ports.clock.monotonicUs() - this.checkDueUs;
    if (this.cancelCheck === undefined || stallUs < STALL_US) return;
    this.checkDueUs += stallUs;
    for (const waiting of this.waiting.values())
      waiting.deadlineUs = Math.max(waiting.deadlineUs, Math.min(waiting.patientUntilUs, waiting.deadlineUs + stallUs));
  }

  private get silenceLimitUs(): number {
    const isLongTry = (this.silentConnections + 1) % LONG_TRY.every === 0;
    return Math.max(this.patience.us, isLongTry ? LONG_TRY.silenceUs : 0);
  }

  private leaveSilent(): void {
    if (this.endsAtSilence) {
      this.patience.recordAlarm();
      this.silentConnections++;
    }
    this.connection?.close();
    this.disconnect('the other end fell silent');
  }

  private settle(response: Numbered<Res | ErrorResponse>): void {
    this.quietSinceUs = this.ports.clock.monotonicUs();
    this.patience.recordLife();
    this.silentConnections = 0;
    // Checks do not run while this process is paused, so its own pause is not held against the server.
    this.patience.recordDelay(this.silentChecks * CHECK_US);
    if (this.silentChecks >= LAPSE_CHECKS && this.hasAnswered) this.lapses++;
    this.hasAnswered = true;
    this.silentChecks = 0;
    this.unanswered = false;
    const { body } = response;
    if (isError(body) && body.error.oldestId !== undefined) {
      this.progress = { oldestId: body.error.oldestId, atUs: this.quietSinceUs };
      this.credit.renew(body.error.creditBytes);
      this.noteObstacle(body.error.message);
    }
    const waiting = this.take(response.id);
    if (waiting === undefined) return; // The request has timed out, or the response is a sign of life.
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
    this.hasAnswered = false;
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

function isError(body: { readonly kind: string }): body is ErrorResponse {
  return body.kind === 'error';
}

function refuse(kind: ErrorKind, message: string): Promise<never> {
  return Promise.reject(new SynodError(kind, message));
}
