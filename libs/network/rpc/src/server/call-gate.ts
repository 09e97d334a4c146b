import { performance } from 'node:perf_hooks';
import { status } from '@grpc/grpc-js';
import { InvariantViolation } from '@synod/invariant';
import {
  backgroundTimers,
  type Demand,
  exceedsShare,
  type Log,
  type Scheduler,
  type Span,
  SynodError,
  type Tracer,
  originOfCall,
} from '@synod/runtime';
import { CallContext } from './call-context';
import { type CallPolicy, checkNamespace } from './call-policy';
import { CallTask } from './call-task';
import { failedStatus, StatusError, type FailedStatus } from '../error-table';
import type { IncomingCall } from './incoming-call';
import { RefusedUnread, type UnreadRules } from './refused-unread';
import type { RpcLimits } from '../limits';
import type { RpcObserver } from '../observer';
import { contextFrom, TRACE_ID_KEY, traceIdFrom, withTraceId } from '../trace';

export type Outcome<T> =
  | { readonly kind: 'done'; readonly value: T; readonly trailers: FailedStatus['metadata'] }
  | { readonly kind: 'failed'; readonly status: FailedStatus };

/** Mechanism that passes a call's trace id to the handler; see `GrpcServerOptions`. */
export type Tracing = 'ambient' | 'explicit';

/** Maximum delay of a Node timer, about 24 days. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Part of a server in the scheduling of its node. */
export interface CallSchedule {
  /** Scheduler of the node. It also records the calls that fail as `overloaded`. */
  readonly scheduler?: Scheduler;
  /** Needs of the methods whose calls wait for the scheduler before they start, by `/package.Service/Method`. */
  readonly demands?: ReadonlyMap<string, Demand>;
  /** Unary methods whose calls are refused unread if their connection has a standing queue. */
  readonly refusedUnread?: UnreadRules;
}

/** Calls that share a limit. */
class Pool {
  private count = 0;
  /** Number of calls by the address of their connection. */
  private readonly ofPeers = new Map<string, number>();
  /** Error for all refused calls, because creating one costs more than many a call. */
  private readonly full: SynodError;

  /** @param what description of the calls, for the error message */
  constructor(
    private readonly bound: number,
    what: string,
  ) {
    this.full = new SynodError('overloaded', `${bound} ${what}, which is this server's bound; back off`);
  }

  checkRoom(peer: string): void {
    if (exceedsShare(this.bound, this.count, this.ofPeers.get(peer) ?? 0)) throw this.full;
  }

  add(peer: string, change: 1 | -1): void {
    this.count += change;
    const own = (this.ofPeers.get(peer) ?? 0) + change;
    if (own === 0) this.ofPeers.delete(peer);
    else this.ofPeers.set(peer, own);
  }
}

/** Applies the same rules to all calls of a server: admission, trace ids, deadlines, error statuses and metrics. */
export class CallGate {
  private inflight = 0;
  private readonly streams = new Set<CallContext>();
  private readonly pools: Readonly<Record<'calls' | 'streams' | 'probes', Pool>>;
  /** Pools of the methods that are counted apart, by method. */
  private readonly apart = new Map<string, Pool>();
  private readonly unread: RefusedUnread | undefined;
  private stopping = false;
  private whenIdle: (() => void) | undefined;

  constructor(
    private readonly limits: RpcLimits,
    private readonly log: Log,
    private readonly observer: RpcObserver,
    /** Called when a handler has broken an invariant. The process must stop. */
    private readonly fault: (error: InvariantViolation) => void,
    private readonly tracing: Tracing,
    private readonly tracer?: Tracer,
    private readonly schedule: CallSchedule = {},
  ) {
    const { scheduler, refusedUnread } = schedule;
    this.unread = scheduler && refusedUnread && new RefusedUnread(scheduler, refusedUnread);
    this.pools = {
      calls: new Pool(limits.inflightMax, 'calls are being served'),
      streams: new Pool(limits.streamsMax, 'streams are open'),
      probes: new Pool(limits.probeStreamsMax, 'streams of its kind are open'),
    };
  }

  /** Ends a call at once if it belongs to a flood, and reports whether it did. Creates no context, promise or error. */
  shed(call: IncomingCall, { method }: CallPolicy): boolean {
    if (this.unread?.refuses(call, method, Date.now()) !== true) return false;
    call.finish(this.unread.status);
    this.noteShed(method, call.peer);
    this.observer.callEnded(method, status[this.unread.status.code], 0);
    return true;
  }

  /** Runs one call. The promise never rejects, because a failure is part of the result. */
  async run<T>(
    call: IncomingCall,
    policy: CallPolicy,
    work: (context: CallContext) => Promise<T>,
  ): Promise<Outcome<T>> {
    const startedMs = performance.now();
    const span = this.startSpan(call, policy);
    const traceId = span?.traceId ?? traceIdFrom(call);
    if (span !== undefined) work = this.inSpan(span, work);
    const context = new CallContext(call, policy.method, traceId, policy.deadlineMsMax);
    const outcome = await (this.tracing === 'ambient'
      ? withTraceId(traceId, () => this.admitted(context, policy, work))
      : this.admitted(context, policy, work));
    if (context.user !== undefined) this.schedule.scheduler?.shedding.identify(context.peer, context.user);
    const code = outcome.kind === 'failed' ? outcome.status.code : status.OK;
    const seconds = (performance.now() - startedMs) / 1_000;
    const codeName = call.cancelled ? 'CANCELLED' : (status[code] ?? String(code));
    this.observer.callEnded(policy.method, codeName, seconds);
    span?.end(codeName === 'OK' ? undefined : codeName);
    return outcome;
  }

  /** Rejects new calls, and waits until all calls in progress have ended. Does not wait for long-lived streams. */
  async drain(): Promise<void> {
    this.stopping = true;
    if (this.inflight === 0) return;
    await new Promise<void>((resolve) => {
      this.whenIdle = resolve;
    });
  }

  /** Ends every stream with UNAVAILABLE. */
  endStreams(): void {
    for (const context of [...this.streams]) context.abort(stopping());
  }

  /** Starts the span of a traced call. Streams have no span, because they may stay open for days. */
  private startSpan(call: IncomingCall, { method, stream, exempt }: CallPolicy): Span | undefined {
    if (this.tracer === undefined || stream || exempt) return undefined;
    const context = contextFrom(call);
    if (context === undefined) return undefined;
    return this.tracer.resume(context, method.slice(1), { 'rpc.system': 'grpc' }, 'server');
  }

  private inSpan<T>(span: Span, work: (context: CallContext) => T): typeof work {
    return (context) => (this.tracer as Tracer).within(span, () => work(context));
  }

  private async admitted<T>(
    context: CallContext,
    policy: CallPolicy,
    work: (context: CallContext) => Promise<T>,
  ): Promise<Outcome<T>> {
    const pool = this.poolOf(policy);
    const start = (): Promise<T> => {
      this.admit(policy, pool, context.peer);
      return policy.stream ? this.runStream(context, pool, work) : this.runUnary(context, pool, work);
    };
    try {
      checkNamespace(policy, context);
      return {
        kind: 'done',
        value: await this.scheduled(context, start),
        trailers: { [TRACE_ID_KEY]: context.traceId },
      };
    } catch (error) {
      return this.failed(error, context);
    }
  }

  private noteShed(method: string, peer: string, origin?: string): void {
    this.schedule.scheduler?.shedding.note(method.slice(method.lastIndexOf('.') + 1), peer, origin);
  }

  private scheduled<T>(context: CallContext, start: () => Promise<T>): Promise<T> {
    const { scheduler, demands } = this.schedule;
    const demand = demands?.get(context.method);
    if (scheduler === undefined || demand === undefined) return start();
    const task = new CallTask(scheduler, context, demand);
    return task.run(() => task.slice()?.then(start) ?? start());
  }

  private admit({ exempt, stream }: CallPolicy, pool: Pool, peer: string): void {
    if (exempt && !stream) return;
    if (this.stopping && !exempt) throw stopping();
    pool.checkRoom(peer);
  }

  private poolOf({ method, stream, exempt, isCountedApart }: CallPolicy): Pool {
    if (isCountedApart !== true) return this.pools[!stream ? 'calls' : exempt ? 'probes' : 'streams'];
    let pool = this.apart.get(method);
    if (pool === undefined)
      this.apart.set(method, (pool = new Pool(this.limits.apartMax, `calls of ${method} are open`)));
    return pool;
  }

  /** Runs a unary call. The call counts towards the concurrency limit until its handler finishes, even after the deadline has passed. */
  private runUnary<T>(context: CallContext, pool: Pool, work: (context: CallContext) => Promise<T>): Promise<T> {
    this.inflight++;
    const { peer } = context;
    pool.add(peer, 1);
    return new Promise<T>((resolve, reject) => {
      const timer = atDeadline(context, reject);
      const over = (): void => {
        timer?.close();
        this.inflight--;
        pool.add(peer, -1);
        if (this.inflight === 0) this.whenIdle?.();
      };
      work(context).then(
        (value) => {
          over();
          resolve(value);
        },
        (error: Error) => {
          over();
          reject(error);
        },
      );
    });
  }

  private async runStream<T>(context: CallContext, pool: Pool, work: (context: CallContext) => Promise<T>): Promise<T> {
    // Check this first, because an aborted signal does not notify new listeners.
    if (context.aborted) throw context.signal.reason as Error;
    this.streams.add(context);
    const { peer } = context;
    pool.add(peer, 1);
    this.observer.streamOpened(context.method);
    const timer = atDeadline(context, () => undefined);
    const aborted = new Promise<never>((_, reject) => {
      context.signal.addEventListener('abort', () => reject(context.signal.reason as Error), { once: true });
    });
    try {
      // The async wrapper delays an error of `work`. If an abort has caused the error, the abort then wins the race.
      return await Promise.race([(async () => work(context))(), aborted]);
    } finally {
      timer?.close();
      this.streams.delete(context);
      pool.add(peer, -1);
      this.observer.streamClosed(context.method);
    }
  }

  private failed<T>(error: unknown, context: CallContext): Outcome<T> {
    const { method, aborted, traceId } = context;
    const failure = failedStatus(error, traceId, method);
    if (error instanceof InvariantViolation) this.fault(error);
    if (failure.code === status.RESOURCE_EXHAUSTED && isOverload(error))
      this.noteShed(method, context.peer, originOfCall(context));
    if (failure.bug && !aborted) {
      const stack = error instanceof Error ? error.stack : String(error);
      this.log.error('a call failed for a reason that nobody foresaw', { method, traceId, stack });
    } else {
      this.log.debug('a call failed', { method, traceId, code: status[failure.code], details: failure.details });
    }
    return { kind: 'failed', status: { ...failure, metadata: { ...failure.metadata, [TRACE_ID_KEY]: traceId } } };
  }
}

/** Aborts a call when the client's or the server's deadline expires, whichever comes first. */
function atDeadline(context: CallContext, abandon: (error: StatusError) => void): { close(): void } | undefined {
  const ms = context.remainingMs;
  if (ms === Infinity) return undefined;
  const expire = (): void => {
    const details = `not done within ${ms} ms; whether it took effect is not known`;
    const error = new StatusError(status.DEADLINE_EXCEEDED, details);
    context.abort(error);
    abandon(error);
  };
  return ms > TIMER_MS_MAX ? { close: backgroundTimers.after(ms * 1_000, expire) } : setTimeout(expire, ms).unref();
}

/** Tells an overload from a full disk or a large message, which have the same status. */
function isOverload(error: unknown): boolean {
  const cause = error instanceof StatusError ? error.cause : error;
  return cause instanceof SynodError && cause.kind === 'overloaded';
}

function stopping(): SynodError {
  return new SynodError('unavailable', 'the server is stopping; use another one');
}
