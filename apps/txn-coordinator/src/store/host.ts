import type { EtcdCoordination } from '@synod/metadata';
import type { CallContext } from '@synod/rpc';
import { callWithin, type Cancel, pause, SynodError, UNLIMITED } from '@synod/runtime';
import { type Client, createClient, type Ports, type StoredCollection } from '@synod/sdk';
import { Shares } from '../shares';
import { Clients } from './clients';
import type { Plan, StoreCall } from './plan';
import type { CallRights } from './rights';

/** Size of the requests in progress. Each also counts `CALL_BYTES`, for what it reads and returns. */
const INFLIGHT_BYTES_MAX = 64 << 20;
const CALL_BYTES = 64 << 10;
/** Size of the requests that wait for a message or a result, which is room for 4,096. */
const WAITING_BYTES_MAX = 32 << 20;
const WAIT_BYTES = 8 << 10;
/** Each client follows the cluster's metadata, and has its own streams. */
const CLIENTS_MAX = 128;
/** Time limit of a call that does not wait, even if the caller allows more. */
const CALL_MS_MAX = 30_000;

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

  /** Rejects new calls and ends all waits. Resolves when the other calls have ended, or after `atMostUs`. */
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
