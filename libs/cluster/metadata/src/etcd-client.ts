import { type etcdserverpb, type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import { statusOf } from '@synod/rpc';
import {
  type Channels,
  type Clock,
  failureOfRead,
  mayResend,
  type Random,
  SynodError,
  type Timers,
} from '@synod/runtime';
import { entryFromWire, rangeEndToWire, toCompare, toOperation } from './etcd-messages';
import { EtcdSession, type EtcdCredentials } from './etcd-session';
import { EtcdWatch } from './etcd-watch';
import { SilenceDetector } from './silence-detector';
import type { Compare, Coordination, CoordinationEntry, Operation, TransactionResult, WatchHandler } from './port';

export interface EtcdPorts {
  readonly channels: Channels;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

export interface EtcdOptions {
  /** Addresses of consensus members as `host:port`, at least one. */
  readonly endpoints: readonly string[];
  /** Caller kind. Only services may write cluster metadata keys. */
  readonly identity: 'service' | 'client';
  /** Password or token. Required if the store has authentication enabled and no certificate identifies the caller. */
  readonly credentials?: EtcdCredentials | undefined;
}

const CALL_MS = 8_000;
/** Time limit for a read at one member. After this time, the client asks the next member. */
const READ_ATTEMPT_MS = 2_500;
const PAUSE_MIN_US = 50_000;
const PAUSE_SPREAD_US = 150_000;

const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');

interface CallRules {
  /** Whether the call is idempotent. */
  readonly idempotent: boolean;
  /** Time limit for the call, including retries at other members. */
  readonly callMs: number;
  /** Time limit for the answer of one member. */
  readonly attemptMs: number;
  readonly signal?: AbortSignal | undefined;
}
const IDEMPOTENT: CallRules = { idempotent: true, callMs: CALL_MS, attemptMs: READ_ATTEMPT_MS };
const ONCE: CallRules = { idempotent: false, callMs: CALL_MS, attemptMs: CALL_MS };

/** Client of the coordination store over the etcd v3 API. Works with Synod's consensus members and with etcd. */
export class EtcdCoordination implements Coordination {
  private current: number;
  private closed = false;
  private readonly session: EtcdSession;
  private readonly watches = new Set<EtcdWatch>();
  private login: Promise<void> | undefined;
  private readonly silence: SilenceDetector;

  constructor(
    private readonly ports: EtcdPorts,
    private readonly options: EtcdOptions,
  ) {
    this.current = ports.random.below(options.endpoints.length);
    this.silence = new SilenceDetector(ports);
    const identity: Record<string, string> = options.identity === 'service' ? { 'synod-identity': 'service' } : {};
    this.session = new EtcdSession(ports.channels, { hasleader: 'true', ...identity }, options.credentials);
  }

  /** Current access token, which the other services of a secure cluster accept too. Undefined before the first login. */
  get token(): string | undefined {
    return this.session.token;
  }

  /**
   * Logs in, unless the rejected token was already replaced. Concurrent callers share one login.
   * @param rejected token that a service has rejected; undefined to get the first token
   * @returns the current token, which stays the same for a client without a password
   */
  async renewToken(rejected?: string): Promise<string | undefined> {
    if (this.session.renewable && this.token === rejected) {
      this.login ??= this.attempts(IDEMPOTENT, (address, deadlineMs) =>
        this.session.renew(address, deadlineMs),
      ).finally(() => (this.login = undefined));
      await this.login;
    }
    return this.token;
  }

  async range(
    key: Buffer,
    rangeEnd?: Buffer,
    limit?: number,
  ): Promise<{ revision: bigint; entries: readonly CoordinationEntry[] }> {
    const { header, kvs } = await this.call(
      KV.Range,
      { key, ...rangeEndToWire(rangeEnd), ...(limit && { limit }) },
      IDEMPOTENT,
    );
    return { revision: revisionOf(header), entries: kvs.map(entryFromWire) };
  }

  async transaction(request: {
    readonly compare: readonly Compare[];
    readonly success: readonly Operation[];
    readonly failure: readonly Operation[];
  }): Promise<TransactionResult> {
    const message = {
      compare: request.compare.map(toCompare),
      success: request.success.map(toOperation),
      failure: request.failure.map(toOperation),
    };
    const writes = [...request.success, ...request.failure].some(({ kind }) => kind !== 'range');
    const { header, succeeded, responses } = await this.call(KV.Txn, message, writes ? ONCE : IDEMPOTENT);
    const ranges = responses.map(({ responseRange }) => (responseRange?.kvs ?? []).map(entryFromWire));
    return { revision: revisionOf(header), succeeded, ranges };
  }

  async grantLease(ttlSeconds: number): Promise<bigint> {
    return BigInt((await this.call(LEASE.LeaseGrant, { TTL: ttlSeconds }, ONCE)).ID);
  }

  async keepLeaseAlive(lease: bigint): Promise<number> {
    return this.attempts(IDEMPOTENT, (address) => this.keepAliveAt(address, lease));
  }

  async revokeLease(lease: bigint): Promise<void> {
    await this.call(LEASE.LeaseRevoke, { ID: lease.toString() }, ONCE);
  }

  /** Calls a unary gRPC method that changes nothing, such as `Access/Resolve`. Tries the next member if a member does not answer. */
  read<Request extends MessageShape, Response extends MessageShape>(
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
  ): Promise<Response['output']> {
    return this.call(method, request, IDEMPOTENT);
  }

  /** Calls a unary gRPC method that changes state, such as `Auth/UserAdd`. Never repeats a call that may have taken effect. */
  write<Request extends MessageShape, Response extends MessageShape>(
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
  ): Promise<Response['output']> {
    return this.call(method, request, ONCE);
  }

  /**
   * Calls a blocking gRPC method, such as `Lock`. After a disconnect, the client repeats the call on another member. The method must
   * therefore be idempotent: for example, a repeated `Lock` call keeps the caller's position in the lock queue.
   * @param options.timeoutMs timeout; unlimited by default
   */
  wait<Request extends MessageShape, Response extends MessageShape>(
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
    {
      timeoutMs = Infinity,
      signal,
    }: { readonly timeoutMs?: number | undefined; readonly signal?: AbortSignal | undefined },
  ): Promise<Response['output']> {
    return this.call(method, request, { idempotent: true, callMs: timeoutMs, attemptMs: timeoutMs, signal });
  }

  watch(range: { key: Buffer; rangeEnd?: Buffer; startRevision: bigint }, handler: WatchHandler): () => void {
    const watch = new EtcdWatch(
      { ...this.ports, silence: this.silence },
      this.options.endpoints,
      this.session,
      range,
      handler,
    );
    this.watches.add(watch);
    watch.dial();
    return () => {
      this.watches.delete(watch);
      watch.cancel();
    };
  }

  /** Ends all watches and retries. The connections stay open, because they belong to the caller. */
  close(): void {
    this.closed = true;
    for (const watch of this.watches) watch.cancel();
    this.watches.clear();
  }

  private call<Request extends MessageShape, Response extends MessageShape>(
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
    rules: CallRules,
  ): Promise<Response['output']> {
    return this.attempts(rules, (address, deadlineMs) => {
      const { metadata } = this.session;
      const { idempotent, signal } = rules;
      return this.ports.channels.callUnary(address, method, request, { idempotent, signal, deadlineMs, metadata });
    });
  }

  /** Tries a call on each member in turn until one answers. Fails over only if the call is safe to retry. */
  private async attempts<T>(rules: CallRules, ask: (address: string, deadlineMs: number) => Promise<T>): Promise<T> {
    const { clock, timers, random } = this.ports;
    const { endpoints } = this.options;
    const deadlineUs = clock.monotonicUs() + rules.callMs * 1_000;
    for (;;) {
      const asked = this.current;
      const leftMs = Math.max(1, Math.ceil((deadlineUs - clock.monotonicUs()) / 1_000));
      const attemptMs = Math.min(rules.attemptMs, leftMs);
      const pauseUs = PAUSE_MIN_US + random.below(PAUSE_SPREAD_US);
      try {
        const address = endpoints[asked] ?? '';
        return await this.unlessSilent(address, this.admitted(address, attemptMs, ask));
      } catch (error) {
        rules.signal?.throwIfAborted();
        if (!(error instanceof SynodError)) throw error;
        const failure = asFailure(error);
        // Another member may be able to answer the next call, even if it is not safe to repeat this one.
        if (mayResend(failure, IDEMPOTENT) && !isAnswer(failure) && this.current === asked)
          this.current = this.silence.next(endpoints, asked);
        if (!mayResend(failure, rules) || clock.monotonicUs() + pauseUs >= deadlineUs) {
          throw rules.idempotent ? failureOfRead(failure) : failure;
        }
      }
      await new Promise<void>((resolve) => timers.after(pauseUs, resolve));
      // A retry would open the connections again, and keep the process alive.
      if (this.closed) throw new SynodError('unavailable', 'the client was closed');
    }
  }

  /** Waits for a member's response. Fails with `outcome-unknown` if the member becomes unresponsive first. */
  private unlessSilent<T>(address: string, answer: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const stop = this.silence.observe(address, () =>
        reject(new SynodError('outcome-unknown', `${address} fell silent; the process may be suspended`)),
      );
      answer.finally(stop).then(resolve, reject);
    });
  }

  /** Calls one member. If the member requires a new access token, requests the token and calls again. */
  private async admitted<T>(
    address: string,
    deadlineMs: number,
    ask: (address: string, deadlineMs: number) => Promise<T>,
  ): Promise<T> {
    try {
      return await ask(address, deadlineMs);
    } catch (error) {
      if (!this.session.mayRenewAfter(error)) throw error;
    }
    await this.session.renew(address, READ_ATTEMPT_MS);
    return ask(address, deadlineMs);
  }

  /** Renews a lease once, on a new stream. The etcd API has no unary call for renewals. */
  private keepAliveAt(address: string, lease: bigint): Promise<number> {
    return new Promise((resolve, reject) => {
      const settle = (act: () => void): void => {
        cancel();
        stream.close();
        act();
      };
      const cancel = this.ports.timers.after(READ_ATTEMPT_MS * 1_000, () =>
        settle(() =>
          reject(new SynodError('unavailable', `${address} did not renew a lease in ${READ_ATTEMPT_MS} ms`)),
        ),
      );
      const stream = this.ports.channels.openStream(
        address,
        LEASE.LeaseKeepAlive,
        {
          receive: ({ TTL }) => settle(() => resolve(Number(TTL))),
          closed: (error) => {
            cancel();
            reject(error ?? new SynodError('unavailable', `${address} ended the renewal of a lease`));
          },
        },
        { idempotent: true, metadata: this.session.metadata },
      );
      stream.send({ ID: lease.toString() });
    });
  }
}

function revisionOf(header: etcdserverpb.ResponseHeader__Output | null): bigint {
  return BigInt(header?.revision ?? 0);
}

/**
 * Reports whether a member sent this `outcome-unknown` error as its reply. A member that replies is alive, so the client does not fail
 * over.
 */
function isAnswer(error: SynodError): boolean {
  return error.kind === 'outcome-unknown' && statusOf(error)?.details.startsWith('etcdserver: ') === true;
}

/** Converts the error `etcdserver: no leader` to `unavailable`. An etcd member without a leader rejects the call, so the call has no effect. */
function asFailure(error: SynodError): SynodError {
  if (statusOf(error)?.details !== 'etcdserver: no leader') return error;
  return new SynodError('unavailable', error.message, { cause: error });
}
