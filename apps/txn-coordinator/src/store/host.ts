import type { EtcdCoordination } from '@synod/metadata';
import type { CallContext } from '@synod/rpc';
import { callWithin, type Cancel, onAbort, pause, SynodError, UNLIMITED } from '@synod/runtime';
import { type Client, createClient, type Ports, type StoredCollection } from '@synod/sdk';
import { Share, Shares } from '../shares';
import { Clients } from './clients';
import { Outbox } from './outbox';
import type { Plan, StoreCall, StreamCall, StreamPlan } from './plan';
import type { CallRights } from './rights';

/** Size of the requests in progress. Each also counts `CALL_BYTES`, for what it reads and returns. */
export const INFLIGHT_BYTES_MAX = 64 << 20;
export const CALL_BYTES = 64 << 10;
/** Size of the requests that wait for a message or a result, and of the streams, which is room for 4,096. */
export const WAITING_BYTES_MAX = 32 << 20;
export const WAIT_BYTES = 8 << 10;
/** Size of what the streams keep between their messages, such as the pages of live queries. */
export const KEPT_BYTES_MAX = 64 << 20;
/** Size of what the live queries are reading: of all, and the least and the most that one read counts. */
const LIVE_READ_BYTES = { all: 64 << 20, min: 256 << 10, max: 32 << 20 };
/** Each bulk change holds three batches of records. */
export const BULK_CHANGES_MAX = 8;
/** Each client follows the cluster's metadata, and has its own streams. */
export const CLIENTS_MAX = 128;
/** Time limit of a call that does not wait, even if the caller allows more. */
export const CALL_MS_MAX = 30_000;

export interface StoreHostParts {
  readonly ports: Ports;
  /** Addresses of the consensus members. */
  readonly endpoints: readonly string[];
  /** Returns a new connection to the coordination service, with the identity of this node. */
  readonly coordination: () => EtcdCoordination;
  /** Maximum number of namespaces with a client. */
  readonly clientsMax?: number;
}

/** Needs of one call. */
interface Demand {
  /** Size of the request, with its parsed JSON. */
  readonly bytes: number;
  /** Whether the call may wait for long. */
  readonly waits: boolean;
  /** Application and user to which the storage nodes charge the work. */
  readonly origin: string;
}

/** Runs the calls of the service `Store`, within the coordinator's limits. It opens nothing before the first call. */
export class StoreHost {
  private readonly stopping = new AbortController();
  private readonly clients: Clients;
  private readonly origins = new WeakMap<AbortSignal, string>();
  private readonly inflight = new Shares(INFLIGHT_BYTES_MAX, 'requests in progress');
  private readonly waiting = new Shares(WAITING_BYTES_MAX, 'calls that wait');
  private readonly largeTotals = new Shares(1, 'large totals in progress');
  private readonly kept = new Shares(KEPT_BYTES_MAX, 'large results of live queries and dry runs');
  private readonly liveReads = new Shares(LIVE_READ_BYTES.all, 'live queries that are reading');
  private readonly bulkChanges = new Shares(BULK_CHANGES_MAX, 'bulk changes in progress');
  private callCount = 0;
  private onIdle: (() => void) | undefined;

  constructor(private readonly parts: StoreHostParts) {
    const { ports, endpoints, coordination, clientsMax = CLIENTS_MAX } = parts;
    const warn = (warning: string, text: string): void =>
      ports.log.info('the client of the service Store warns', { warning, text });
    const create = (namespace: string | undefined): Client =>
      createClient(
        { ...ports, application: 'synod coordinator', actsForOthers: true },
        { endpoints, etcd: coordination(), namespace, cacheBytes: 0, warn, origins: this.origins },
      );
    this.clients = new Clients(create, clientsMax, ports.timers, this.stopping.signal);
  }

  /** Numbers for metrics. */
  get load(): { readonly calls: number; readonly namespaces: number } {
    return { calls: this.callCount, namespaces: this.clients.size };
  }

  /** @param caller signal, time limit and memory of the gRPC call */
  async run<Response>(
    plan: Plan<Response>,
    { user, namespace }: CallRights,
    { bytes, waits, origin }: Demand,
    { signal, remainingMs, memory }: Pick<CallContext, 'signal' | 'remainingMs' | 'memory'>,
  ): Promise<Response> {
    this.stopping.signal.throwIfAborted();
    const leave = waits ? this.waiting.enter(user, WAIT_BYTES + bytes) : this.inflight.enter(user, CALL_BYTES + bytes);
    const { clock } = this.parts.ports;
    const whole = callWithin(clock, Math.min(remainingMs, waits ? Infinity : CALL_MS_MAX) * 1_000, signal, origin);
    this.origins.set(signal, origin);
    const limits: StoreCall['limits'] = () => ({
      signal,
      timeoutMs: Math.max(0, whole.deadlineUs - clock.monotonicUs()) / 1_000,
    });
    const reserve: StoreCall['reserve'] = (size) => memory?.reserveNow(size);
    let leaveTotals: Cancel | undefined;
    const claimLargeTotals = (): void => {
      leaveTotals ??= this.largeTotals.enter(undefined, 1);
    };
    this.callCount++;
    try {
      return await this.clients.use(namespace, (synod, queues) => {
        const transaction: StoreCall['transaction'] = (work) =>
          queues.transaction((tx) => {
            tx.buffered.admitBytes = reserve;
            return work(tx);
          }, limits());
        const collection = opener(synod, limits);
        return plan({ synod, queues, limits, whole, reserve, claimLargeTotals, transaction, collection });
      });
    } finally {
      leave();
      leaveTotals?.();
      if (--this.callCount === 0) this.onIdle?.();
    }
  }

  /** Runs a stream until its work ends, its caller leaves, or the coordinator drains. */
  async *stream<Message extends object>(
    plan: StreamPlan<Message>,
    rights: CallRights,
    demand: Demand,
    caller: Pick<CallContext, 'signal' | 'remainingMs'>,
  ): AsyncGenerator<Message, void> {
    caller.signal.throwIfAborted();
    const ending = new AbortController();
    const { signal } = ending;
    const cancels = [caller.signal, this.stopping.signal].map((end) => onAbort(end, () => ending.abort(end.reason)));
    const outbox = new Outbox<Message>(signal);
    const kept = new Share(this.kept, rights.user);
    const bulkChange = new Share(this.bulkChanges, rights.user);
    const parts = {
      stepLimits: { signal, timeoutMs: CALL_MS_MAX },
      outbox,
      keep: (bytes: number) => kept.resize(bytes),
      claimBulkChange: () => bulkChange.resize(1),
      liveRead: this.liveRead,
    };
    const start = { signal, remainingMs: Math.min(caller.remainingMs, CALL_MS_MAX), memory: undefined };
    const work = this.run((call) => plan({ ...call, ...parts }), rights, demand, start).finally(() => {
      kept.release();
      bulkChange.release();
      for (const cancel of cancels) cancel();
    });
    try {
      yield* outbox.messagesOf(work);
    } finally {
      ending.abort(new SynodError('unavailable', 'the caller has left'));
    }
  }

  private readonly liveRead: StreamCall<unknown>['liveRead'] = async (read) => {
    const share = new Share(this.liveReads, undefined);
    let bytes = LIVE_READ_BYTES.min;
    try {
      share.resize(bytes);
      return await read((more = 0) => {
        bytes += more;
        share.resize(Math.min(bytes, LIVE_READ_BYTES.max));
      });
    } finally {
      share.release();
    }
  };

  /** Rejects new calls and ends all waits and streams. Resolves when the other calls have ended, or after `atMostUs`. */
  async drain(atMostUs: number): Promise<void> {
    this.stopping.abort(new SynodError('unavailable', 'this coordinator is stopping; ask another one'));
    if (this.callCount === 0) return;
    const idle = new AbortController();
    this.onIdle = () => idle.abort();
    await pause(this.parts.ports, { ...UNLIMITED, signal: idle.signal }, atMostUs);
  }

  async stop(): Promise<void> {
    await this.drain(0);
    await this.clients.closeAll();
  }
}

/** Returns a function that opens collections for one call. None is kept for longer, because it may be dropped and declared anew. */
function opener(synod: Client, limits: StoreCall['limits']): StoreCall['collection'] {
  const opened = new Map<string, Promise<unknown>>();
  return (name, { raw } = { raw: false }) => {
    const open = (): Promise<unknown> => synod.collection(name, undefined, { ...limits(), raw });
    return opened.getOrInsertComputed(JSON.stringify([name, raw]), open) as Promise<StoredCollection>;
  };
}
