import type { consensusV1 } from '@synod/messages';
import { invariant } from '@synod/invariant';
import { spanNameOf } from '@synod/metadata';
import {
  type CallContext,
  failureOf,
  patienceOf,
  runningLimitOf,
  type ResponseWriter,
  type ServiceHandlers,
} from '@synod/rpc';
import {
  type Clock,
  exceedsShare,
  type Lane,
  type Scheduler,
  SHED,
  type Span,
  type Starter,
  SynodError,
  type Task,
  type Timers,
  type Tracer,
  originOfCall,
} from '@synod/runtime';
import { DirectPuts } from './direct-puts';
import { bytesOf } from './kv-answer-bytes';
import { demandOf, type KvHandlers } from './kv-tasks';
import { asStatus, type ServedMember } from '../member';

/** Limit on a member's in-flight requests across all streams. Further requests fail with `too-many-requests`, except releases. */
const INFLIGHT_MAX = 16_384;
/** Maximum number of outstanding requests per stream. At this limit, the member stops reading the stream. */
const STREAM_INFLIGHT_MAX = 4_096;
/** Maximum bytes of keys and values per response message. Some gRPC clients reject messages over 4 MiB. */
const MESSAGE_BYTES_MAX = 1024 * 1024;
/** Size of a stream's unsent answers at which it is not read, and large answers to its reads are dropped. */
const BACKLOG_BYTES_MAX = 16 << 20;
const LARGE_ANSWER_BYTES = 4_096;

type Request = consensusV1.KvRequest__Output;
type Response = consensusV1.KvResponse;
type Batches = AsyncIterable<consensusV1.KvStreamExchangeRequest__Output>;
type Writer = ResponseWriter<consensusV1.KvStreamExchangeResponse>;

/** Unsent response, with its estimated size. */
interface Answer {
  readonly response: Response;
  readonly bytes: number;
}

/** Number of requests in progress over all streams of this member. */
interface Load {
  inProgress: number;
}

export interface KvStreamPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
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
  member: ServedMember | undefined,
  ports: KvStreamPorts,
): ServiceHandlers<'synod.consensus.v1.KvStream'> {
  const load: Load = { inProgress: 0 };
  return {
    Exchange: (batches, responses, context) =>
      new KvExchange(kv, load, responses, context, member, ports).serve(batches),
  };
}

/** Request of a stream, from its arrival until its answer. */
class StreamTask implements Task, Starter {
  readonly lane: Lane;
  readonly bytes: number;
  readonly patienceUs: number;
  readonly timeoutUs: number;
  deadlineUs: number;
  /** Whether the scheduler counts the request as running. */
  isRunning = false;

  constructor(
    readonly flow: KvExchange,
    readonly request: Request,
    readonly arrivedUs: number,
  ) {
    const timeoutMs = request.timeoutMs || Infinity;
    const { lane, bytes } = demandOf(request);
    this.lane = lane;
    this.bytes = bytes;
    this.patienceUs = patienceOf(timeoutMs);
    this.timeoutUs = runningLimitOf(timeoutMs);
    this.deadlineUs = arrivedUs + timeoutMs * 1_000;
  }

  isAbandoned(): boolean {
    return this.flow.hasLeft(this);
  }

  start(): void {
    this.isRunning = true;
    this.flow.start(this);
  }

  refuse(error: SynodError): void {
    this.flow.fail(this, asStatus(error));
  }
}

/**
 * Handles one stream. Passes each request to the scheduler as soon as it arrives. Answers that are ready in the same event-loop turn are sent together in
 * one message.
 */
class KvExchange {
  /**
   * Number of in-flight requests, including those with an unsent reply. It never exceeds `STREAM_INFLIGHT_MAX` (invariant
   * `stream-inflight-bounded`).
   */
  private unsent = 0;
  private answered: Answer[] = [];
  private backlogBytes = 0;
  /** Requests in progress, by id. */
  private readonly tasks = new Map<number, StreamTask>();
  private sending = false;
  private wake = (): void => undefined;
  /** Promise that rejects on an unexpected error. */
  private readonly faulted: Promise<never>;
  private fault!: (error: unknown) => void;
  private readonly directPuts: DirectPuts<StreamTask> | undefined;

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
      new DirectPuts<StreamTask>(member, context, {
        succeeded: (task, put) => this.settle(task, { id: task.request.id, put }),
        failed: (task, error) => this.fail(task, error),
      });
  }

  /** Handles the stream until its end. Resolves when the client has closed its side and all answers are sent. */
  serve(batches: Batches): Promise<void> {
    return Promise.race([this.read(batches), this.faulted]);
  }

  private async read(batches: Batches): Promise<void> {
    for await (const { requests, cancelledIds } of batches) {
      const arrivedUs = this.ports.clock.monotonicUs();
      for (const request of requests) {
        while (this.unsent >= STREAM_INFLIGHT_MAX || this.backlogBytes >= BACKLOG_BYTES_MAX) await this.progress();
        // The client has disconnected and cannot receive answers. So do not start its remaining requests.
        if (this.context.aborted) return;
        this.admit(new StreamTask(this, request, arrivedUs));
      }
      for (const id of cancelledIds) {
        const task = this.tasks.get(id);
        if (task !== undefined) task.deadlineUs = -Infinity;
      }
    }
    while (this.unsent > 0) await this.progress();
  }

  /** Waits until the next batch of answers has been sent. */
  private progress(): Promise<void> {
    return new Promise((resolve) => (this.wake = resolve));
  }

  private admit(task: StreamTask): void {
    const { request } = task;
    const isRefused = exceedsShare(INFLIGHT_MAX, this.load.inProgress, this.tasks.size);
    this.unsent++;
    invariant(this.unsent <= STREAM_INFLIGHT_MAX, 'stream-inflight-bounded');
    this.load.inProgress++;
    this.tasks.set(request.id, task);
    // A request without a body is the probe by which a client tells a busy member from a dead one.
    if (request.body === undefined || isRelease(request)) this.start(task);
    else if (isRefused) task.refuse(SHED);
    else this.ports.scheduler.admit(task, task);
  }

  /** Reports whether the caller of a request no longer waits. */
  hasLeft({ deadlineUs }: StreamTask): boolean {
    return this.context.aborted || this.ports.clock.monotonicUs() >= deadlineUs;
  }

  start(task: StreamTask): void {
    const { request } = task;
    const { body, put, traceparent } = request;
    const span =
      traceparent === ''
        ? undefined
        : this.ports.tracer?.resume(traceparent, spanNameOf(request), { 'rpc.system': 'grpc' }, 'server');
    if (span !== undefined) void span.during(() => this.answer(task, span));
    else if (body === 'put' && put != null && this.directPuts?.areAllowed) this.directPuts.start(task, put);
    else void this.answer(task);
  }

  private async answer(task: StreamTask, span?: Span): Promise<void> {
    const { kv, context } = this;
    const { id, body, put, deleteRange, range, txn } = task.request;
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
      return this.fail(task, error);
    }
    this.settle(task, response);
  }

  fail(task: StreamTask, error: unknown): void {
    const { request } = task;
    if (error === asStatus(SHED))
      this.ports.scheduler.shedding.note(`KvStream/${request.body}`, this.context.peer, originOfCall(this.context));
    const failure = failureOf(error, { idempotent: request.body === 'range' });
    if (failure === undefined) {
      this.finish(task);
      return this.fault(error);
    }
    const { code, details, kind } = failure;
    this.settle(task, { id: request.id, error: { code, message: details, kind } });
  }

  private finish(task: StreamTask): void {
    this.load.inProgress--;
    this.tasks.delete(task.request.id);
    if (task.isRunning) this.ports.scheduler.finish(task);
  }

  private settle(task: StreamTask, response: Response): void {
    const bytes = bytesOf(response);
    if (bytes > LARGE_ANSWER_BYTES && task.lane !== 'write' && this.lacksRoom(bytes)) return task.refuse(SHED);
    this.finish(task);
    if (response.error == null) this.ports.served?.(this.ports.clock.monotonicUs() - task.arrivedUs);
    this.answered.push({ response, bytes });
    this.backlogBytes += bytes;
    if (bytes > LARGE_ANSWER_BYTES) this.responses.backlog?.setBacklog(this.backlogBytes);
    if (this.sending) return;
    this.sending = true;
    this.ports.timers.after(0, () => void this.send());
  }

  private lacksRoom(bytes: number): boolean {
    return this.backlogBytes >= BACKLOG_BYTES_MAX || this.responses.backlog?.hasRoom(bytes) === false;
  }

  private async send(): Promise<void> {
    const { responses, context } = this;
    try {
      while (this.answered.length > 0) {
        const answers = this.nextBatch();
        const batch = answers.map(({ response }) => response);
        responses.backlog?.setBacklog(this.backlogBytes);
        while (!context.aborted && !responses.send({ responses: batch })) await responses.drained();
        for (const { bytes } of answers) this.backlogBytes -= bytes;
        responses.backlog?.setBacklog(this.backlogBytes);
        this.unsent -= batch.length;
        this.wake();
      }
    } catch (error) {
      this.fault(error);
    }
    this.sending = false;
  }

  /** Dequeues the next batch of responses, up to `MESSAGE_BYTES_MAX` in total. An oversized response forms its own batch. */
  private nextBatch(): Answer[] {
    const { answered } = this;
    let count = 0;
    let bytes = 0;
    for (const answer of answered) {
      bytes += answer.bytes;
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
