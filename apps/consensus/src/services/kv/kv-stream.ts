import type { consensusV1 } from '@synod/messages';
import { invariant } from '@synod/invariant';
import { spanNameOf } from '@synod/metadata';
import { type CallContext, failureOf, type ResponseWriter, type ServiceHandlers } from '@synod/rpc';
import { type Clock, type Span, SynodError, systemClock, systemTimers, type Timers, type Tracer } from '@synod/runtime';
import { EtcdError } from '../../state/errors';
import { DirectPuts } from './direct-puts';
import { bytesOf } from './kv-answer-bytes';
import { asStatus, type ServedMember } from '../member';

/** Limit on a member's in-flight requests across all streams. Further requests fail with `too-many-requests`, except releases. */
const INFLIGHT_MAX = 16_384;
/** Maximum number of outstanding requests per stream. At this limit, the member stops reading the stream. */
const STREAM_INFLIGHT_MAX = 4_096;
/** Maximum bytes of keys and values per response message. Some gRPC clients reject messages over 4 MiB. */
const MESSAGE_BYTES_MAX = 1024 * 1024;

type KvHandlers = Required<ServiceHandlers<'etcdserverpb.KV'>>;
type Request = consensusV1.KvRequest__Output;
type Response = consensusV1.KvResponse;
type Batches = AsyncIterable<consensusV1.KvStreamExchangeRequest__Output>;
type Writer = ResponseWriter<consensusV1.KvStreamExchangeResponse>;

/** Number of requests in progress over all streams of this member. */
interface Load {
  inProgress: number;
}

export interface KvStreamPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly tracer?: Tracer | undefined;
  /** Called with the duration of each request that has succeeded. */
  readonly served?: ((elapsedUs: number) => void) | undefined;
}

/**
 * Creates the service that multiplexes key-value requests over one stream.
 * @param kv `KV` service handlers, including their access checks
 * @param member local member, for a fast path that lets puts skip `kv`; if absent, all puts go through `kv`
 */
export function kvStreamService(
  kv: KvHandlers,
  member?: ServedMember,
  ports: KvStreamPorts = { clock: systemClock, timers: systemTimers },
): ServiceHandlers<'synod.consensus.v1.KvStream'> {
  const load: Load = { inProgress: 0 };
  return {
    Exchange: (batches, responses, context) =>
      new KvExchange(kv, load, responses, context, member, ports).serve(batches),
  };
}

/**
 * Handles one stream. Starts each request as soon as it arrives. Answers that are ready in the same event-loop turn are sent together in
 * one message.
 */
class KvExchange {
  /**
   * Number of in-flight requests, including those with an unsent reply. It never exceeds `STREAM_INFLIGHT_MAX` (invariant
   * `stream-inflight-bounded`).
   */
  private unsent = 0;
  private answered: Response[] = [];
  /** Time at which each request in progress arrived, by its id. */
  private readonly arrivals = new Map<number, number>();
  private sending = false;
  private wake = (): void => undefined;
  /** Promise that rejects on an unexpected error. */
  private readonly faulted: Promise<never>;
  private fault!: (error: unknown) => void;
  private readonly directPuts: DirectPuts | undefined;

  constructor(
    private readonly kv: KvHandlers,
    private readonly load: Load,
    private readonly responses: Writer,
    private readonly context: CallContext,
    member: ServedMember | undefined,
    private readonly ports: KvStreamPorts,
  ) {
    this.faulted = new Promise((_, reject) => (this.fault = reject));
    this.directPuts =
      member &&
      new DirectPuts(member, context, {
        succeeded: (id, put) => {
          load.inProgress--;
          this.settle({ id, put });
        },
        failed: (id, error) => {
          load.inProgress--;
          this.fail({ id, body: 'put' }, error);
        },
      });
  }

  /** Handles the stream until its end. Resolves when the client has closed its side and all answers are sent. */
  serve(batches: Batches): Promise<void> {
    return Promise.race([this.read(batches), this.faulted]);
  }

  private async read(batches: Batches): Promise<void> {
    for await (const { requests } of batches) {
      const arrivedUs = this.ports.clock.monotonicUs();
      for (const request of requests) {
        while (this.unsent >= STREAM_INFLIGHT_MAX) await this.progress();
        // The client has disconnected and cannot receive answers. So do not start its remaining requests.
        if (this.context.aborted) return;
        this.arrivals.set(request.id, arrivedUs);
        this.start(request);
      }
    }
    while (this.unsent > 0) await this.progress();
  }

  /** Waits until the next batch of answers has been sent. */
  private progress(): Promise<void> {
    return new Promise((resolve) => (this.wake = resolve));
  }

  private start(request: Request): void {
    this.unsent++;
    invariant(this.unsent <= STREAM_INFLIGHT_MAX, 'stream-inflight-bounded');
    if (this.load.inProgress >= INFLIGHT_MAX && !isRelease(request)) {
      return this.fail(request, asStatus(new EtcdError('too-many-requests')));
    }
    this.load.inProgress++;
    const { id, body, put, traceparent } = request;
    const span =
      traceparent === ''
        ? undefined
        : this.ports.tracer?.resume(traceparent, spanNameOf(request), { 'rpc.system': 'grpc' }, 'server');
    if (span !== undefined) void span.during(() => this.answer(request, span));
    else if (body === 'put' && put != null && this.directPuts?.areAllowed) this.directPuts.start(id, put);
    else void this.answer(request);
  }

  private async answer(request: Request, span?: Span): Promise<void> {
    const { kv, context } = this;
    const { id, body, put, deleteRange, range, txn } = request;
    let response: Response;
    try {
      if (body === 'put' && put != null) response = { id, put: await kv.Put(put, context) };
      else if (body === 'range' && range != null) response = { id, range: await kv.Range(range, context) };
      else if (body === 'txn' && txn != null) response = { id, txn: await kv.Txn(txn, context) };
      else if (body === 'deleteRange' && deleteRange != null) {
        response = { id, deleteRange: await kv.DeleteRange(deleteRange, context) };
      } else throw new SynodError('unimplemented', `request ${id} has a kind that this release does not know`);
    } catch (error) {
      span?.end(failureOf(error, { idempotent: false })?.kind);
      return this.fail(request, error);
    } finally {
      this.load.inProgress--;
    }
    this.settle(response);
  }

  private fail(request: Pick<Request, 'id' | 'body'>, error: unknown): void {
    const failure = failureOf(error, { idempotent: request.body === 'range' });
    if (failure === undefined) return this.fault(error);
    const { code, details, kind } = failure;
    this.settle({ id: request.id, error: { code, message: details, kind } });
  }

  private settle(response: Response): void {
    this.answered.push(response);
    if (this.sending) return;
    this.sending = true;
    this.ports.timers.after(0, () => void this.send());
  }

  private async send(): Promise<void> {
    const { responses, context } = this;
    try {
      while (this.answered.length > 0) {
        const batch = this.nextBatch();
        this.record(batch);
        while (!context.aborted && !responses.send({ responses: batch })) await responses.drained();
        this.unsent -= batch.length;
        this.wake();
      }
    } catch (error) {
      this.fault(error);
    }
    this.sending = false;
  }

  private record(batch: readonly Response[]): void {
    const nowUs = this.ports.clock.monotonicUs();
    for (const { id = 0, error } of batch) {
      if (error == null) this.ports.served?.(nowUs - (this.arrivals.get(id) ?? nowUs));
      this.arrivals.delete(id);
    }
  }

  /** Dequeues the next batch of responses, up to `MESSAGE_BYTES_MAX` in total. An oversized response forms its own batch. */
  private nextBatch(): Response[] {
    const { answered } = this;
    let count = 0;
    let bytes = 0;
    for (const response of answered) {
      bytes += bytesOf(response);
      if (count > 0 && bytes > MESSAGE_BYTES_MAX) break;
      count++;
    }
    this.answered = answered.slice(count);
    return answered.slice(0, count);
  }
}

/** Reports whether a request has the form in which a client releases a lock: a transaction that only deletes one key. */
function isRelease({ txn }: Request): boolean {
  return (
    txn?.failure.length === 0 && txn.success.length === 1 && txn.success[0]?.requestDeleteRange?.rangeEnd.length === 0
  );
}
