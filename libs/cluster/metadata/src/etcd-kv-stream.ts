import { type consensusV1, serviceDefinition } from '@synod/messages';
import {
  type Call,
  callWithin,
  type Cancel,
  type ClientStream,
  type ErrorKind,
  onAbort,
  ServiceTime,
  stopwatch,
  SynodError,
  waitedTooLong,
} from '@synod/runtime';
import type { Member } from './etcd-member';
import { fellSilent, SilenceDetector } from './silence-detector';

const EXCHANGE = serviceDefinition('synod.consensus.v1.KvStream').Exchange;

/** Maximum number of unanswered requests. Urgent requests may use twice as many, which is still half of what a member reads. */
const WINDOW = 1_024;
const BATCH_BYTES_MAX = 1024 * 1024;
/**
 * Time for which an answer proves that the connection works. A member closes the connection of a frozen client after 5 s at the earliest,
 * and a write into such a connection would end as `outcome-unknown`.
 */
const PROOF_US = 4_000_000;
/** Pause before the next try to send, if the connection's queue is full. */
const FULL_US = 10_000;
/** Id of the request without a body, which a member answers at once. */
const PROBE_ID = 0;
const TIMEOUT_MS_MAX = 0xffff_ffff;

export interface KvRequest {
  readonly body: Omit<consensusV1.KvRequest, 'id'>;
  /** Size of the keys and values in `body`. */
  readonly bytes: number;
  /** Whether the request overtakes all others, as the release of a lock does. */
  readonly urgent?: boolean;
  /** Called each time that a copy of the request leaves this process. */
  readonly sent?: () => void;
}

export type KvResponse = consensusV1.KvResponse__Output;

interface Pending {
  readonly request: KvRequest;
  readonly call: Call;
  /** Id of the request; undefined while it is queued. */
  id?: number;
  readonly settle: (outcome: KvResponse | SynodError) => void;
  /** Time since the request was sent; undefined while it is queued. */
  ageUs?: () => number;
}

/** Stream that carries a client's reads and writes to one member. The requests of one event-loop turn share a message. */
export class KvStream {
  private readonly stream: ClientStream<consensusV1.KvStreamExchangeRequest>;
  /** Detector that probes on this stream, because health checks take another connection. */
  private readonly silence: SilenceDetector;
  private readonly urgent = new Set<Pending>();
  private readonly ordinary = new Set<Pending>();
  private readonly unanswered = new Map<number, Pending>();
  /** Ids of sent requests whose callers have left since the last message. */
  private readonly cancelled: number[] = [];
  private readonly serviceTime = new ServiceTime();
  private lastId = PROBE_ID;
  /** Time since the latest answered request was sent. The time of the answer proves nothing, because it may have waited out a freeze. */
  private proofAgeUs = (): number => Infinity;
  private probeAgeUs: (() => number) | undefined;
  private cancelFlush: Cancel | undefined;
  private stopObserving: Cancel | undefined;
  /** Number of requests whose callers still wait. */
  private awaited = 0;
  private state: 'open' | 'retired' | 'closed' = 'open';

  constructor(
    private readonly member: Member,
    private readonly closed: () => void,
  ) {
    const { ports, address, metadata } = member;
    const handler = {
      receive: ({ responses }: consensusV1.KvStreamExchangeResponse__Output) => this.receive(responses),
      closed: (error: SynodError | undefined) => this.close(error),
    };
    this.stream = ports.channels.openStream(address, EXCHANGE, handler, { idempotent: true, metadata, frequent: true });
    this.silence = new SilenceDetector(ports, { ask: () => this.probe(), patience: member.patience });
  }

  /**
   * Sends a request once. A request that ends while it is queued is never sent.
   * @throws {SynodError} the member's error; without an answer, `outcome-unknown` if the request was sent and `unavailable` if not
   */
  request(request: KvRequest, timeoutUs: number, signal: AbortSignal | undefined): Promise<KvResponse> {
    const { ports, address } = this.member;
    const queue = request.urgent === true ? this.urgent : this.ordinary;
    return new Promise((resolve, reject) => {
      let isAwaited = true;
      const settle = (outcome: KvResponse | SynodError): void => {
        if (!isAwaited) return;
        isAwaited = false;
        cancelTimeout();
        stopListening();
        queue.delete(pending);
        if (outcome instanceof SynodError) reject(outcome);
        else resolve(outcome);
        if (--this.awaited === 0) this.rest();
      };
      const giveUp = (reason: string): void =>
        settle(new SynodError(pending.ageUs === undefined ? 'unavailable' : 'outcome-unknown', `${address} ${reason}`));
      const pending: Pending = { request, settle, call: callWithin(ports.clock, timeoutUs) };
      const cancelTimeout = ports.timers.after(timeoutUs, () =>
        giveUp(`did not answer in ${Math.round(timeoutUs / 1_000)} ms`),
      );
      const stopListening = onAbort(signal, () => {
        if (pending.id !== undefined) this.cancel(pending.id);
        giveUp('had not answered when the call was aborted');
      });
      queue.add(pending);
      this.awaited++;
      this.stopObserving ??= this.silence.observe(address, () => this.close(fellSilent(address)));
      this.flushAfter(0);
    });
  }

  /** Closes the stream as soon as no caller waits for it. */
  retire(): void {
    if (this.state === 'open') this.state = 'retired';
    if (this.awaited === 0) this.close();
  }

  close(cause?: SynodError): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.stream.close();
    this.cancelFlush?.();
    const message = cause?.message ?? `the stream to ${this.member.address} has ended`;
    const unsent =
      cause === undefined || cause.kind === 'outcome-unknown' ? new SynodError('unavailable', message) : cause;
    for (const { settle } of [...this.urgent, ...this.ordinary]) settle(unsent);
    for (const { settle } of this.unanswered.values()) settle(new SynodError('outcome-unknown', message));
    this.closed();
  }

  /** Tells the member that a caller has left. A lost cancellation costs only work. */
  private cancel(id: number): void {
    if (this.cancelled.push(id) > 1) return;
    void Promise.resolve().then(() => this.stream.send({ cancelledIds: this.cancelled.splice(0) }));
  }

  /** Stops all timers while no caller waits. */
  private rest(): void {
    this.stopObserving?.();
    this.stopObserving = undefined;
    if (this.state === 'retired') this.close();
  }

  private flushAfter(delayUs: number): void {
    if (this.state === 'closed' || this.urgent.size + this.ordinary.size === 0) return;
    this.cancelFlush ??= this.member.ports.timers.after(delayUs, () => {
      this.cancelFlush = undefined;
      if (this.proofAgeUs() < PROOF_US) this.flush();
      else if (!this.probe()) this.flushAfter(FULL_US);
    });
  }

  /** Sends a probe, unless one is unanswered. Returns false if the connection's queue is full. */
  private probe(): boolean {
    if (this.probeAgeUs === undefined && this.stream.send({ requests: [{ id: PROBE_ID }] }))
      this.probeAgeUs = stopwatch(this.member.ports.clock);
    return this.probeAgeUs !== undefined;
  }

  private flush(): void {
    const ageUs = stopwatch(this.member.ports.clock);
    const nowUs = this.member.ports.clock.monotonicUs();
    this.refuseLate(nowUs);
    for (let batch = this.nextBatch(); batch.size > 0; batch = this.nextBatch()) {
      const requests = Array.from(batch, ([id, { request, call }]) => ({
        id,
        timeoutMs: Math.min(TIMEOUT_MS_MAX, Math.max(1, Math.ceil((call.deadlineUs - nowUs) / 1_000))),
        ...request.body,
      }));
      if (!this.stream.send({ requests })) return this.flushAfter(FULL_US);
      for (const [id, pending] of batch) {
        if (!this.urgent.delete(pending)) this.ordinary.delete(pending);
        this.unanswered.set(id, pending);
        pending.id = id;
        pending.ageUs = ageUs;
        pending.request.sent?.();
      }
    }
  }

  /** Refuses the oldest requests if they can no longer finish, while more wait than the window holds. */
  private refuseLate(nowUs: number): void {
    for (const { call, settle } of this.ordinary) {
      if (this.ordinary.size <= WINDOW || !this.serviceTime.isTooLate(call, nowUs)) return;
      settle(waitedTooLong(call));
    }
  }

  /** Returns the queued requests for the next message, by their new ids. */
  private nextBatch(): Map<number, Pending> {
    const batch = new Map<number, Pending>();
    let bytes = 0;
    for (const queue of [this.urgent, this.ordinary]) {
      const room = (queue === this.urgent ? 2 * WINDOW : WINDOW) - this.unanswered.size;
      for (const pending of queue) {
        bytes += pending.request.bytes;
        if (batch.size >= room || (batch.size > 0 && bytes > BATCH_BYTES_MAX)) return batch;
        this.lastId = (this.lastId % 0xffff_ffff) + 1;
        batch.set(this.lastId, pending);
      }
    }
    return batch;
  }

  private receive(responses: readonly KvResponse[]): void {
    this.member.heard();
    this.silence.heard(this.member.address);
    for (const response of responses) {
      const { id, error } = response;
      const pending = this.unanswered.get(id);
      this.unanswered.delete(id);
      this.proofAgeUs = pending?.ageUs ?? this.probeAgeUs ?? this.proofAgeUs;
      if (id === PROBE_ID) this.probeAgeUs = undefined;
      if (pending === undefined) continue;
      if (error == null) pending.settle(response);
      else {
        const cause = { code: error.code, details: error.message };
        pending.settle(new SynodError(error.kind as ErrorKind, `${this.member.address}: ${error.message}`, { cause }));
      }
    }
    this.serviceTime.record(this.proofAgeUs());
    this.flushAfter(0);
  }
}

/** Returns the name of a request's spans, which is that of the same request as a single call. */
export function spanNameOf({ put, range, txn }: { readonly [Kind in 'put' | 'range' | 'txn']?: unknown }): string {
  return `etcdserverpb.KV/${put != null ? 'Put' : range != null ? 'Range' : txn != null ? 'Txn' : 'DeleteRange'}`;
}
