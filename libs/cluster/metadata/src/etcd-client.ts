import { type etcdserverpb, type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import { statusOf } from '@synod/rpc';
import {
  type Call,
  type CallOptions,
  callWithin,
  type Cancel,
  type Channels,
  type Clock,
  conceal,
  type Delivery,
  type Effect,
  Failover,
  failureOfRead,
  orWithin,
  Patience,
  type Random,
  serverAttributes,
  SynodError,
  type Target,
  type Timers,
  type Tracer,
  UNLIMITED,
  waitFor,
} from '@synod/runtime';
import { entryFromWire, rangeEndToWire, toCompare, toOperation } from './etcd-messages';
import { EtcdSession, type EtcdCredentials } from './etcd-session';
import { type KvRequest, type KvResponse, KvStream, spanNameOf } from './etcd-kv-stream';
import type { Member } from './etcd-member';
import { RenewalStream } from './etcd-renewals';
import { EtcdWatches } from './etcd-watch';
import { RESERVED_PREFIX } from './metadata';
import { fellSilent, SilenceDetector } from './silence-detector';
import type {
  Compare,
  Coordination,
  CoordinationEntry,
  Operation,
  TransactionResult,
  WatchHandler,
  WatchRange,
} from './port';

export interface EtcdPorts {
  readonly channels: Channels;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly tracer?: Tracer | undefined;
}

export interface EtcdOptions {
  /** Addresses of consensus members as `host:port`, at least one. */
  readonly endpoints: readonly string[];
  /** Caller kind. Only services may write cluster metadata keys. */
  readonly identity: 'service' | 'client';
  /** Password or token. Required if the store has authentication enabled and no certificate identifies the caller. */
  readonly credentials?: EtcdCredentials | undefined;
}

/** Time limit for a call whose caller has set none. It allows for about two elections. */
const CALL_US = 8_000_000;
/** Usual time limit for a read at one member. After this time, the client asks the next member. */
const READ_TRY_US = 2_500_000;
/** Longest wait for a renewal before a second member is asked too. A short lease waits for a quarter of its remaining time. */
const HEDGE_US = 500_000;

/** Size above which a request is not sent. No member accepts more, whatever its `--max-request-bytes`. */
const REQUEST_BYTES_MAX = 4 * 1024 * 1024;

const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');

interface CallRules {
  readonly effect: Effect;
  /** Time limit for the answer of one member. */
  readonly tryTimeoutUs: number;
  /** Time limit for the call if its caller has set none. */
  readonly defaultUs: number;
  /** See `FailoverRules.isUrgent`. */
  readonly isUrgent?: boolean;
  readonly delivery?: Delivery;
}
const READ: CallRules = { effect: 'read', tryTimeoutUs: READ_TRY_US, defaultUs: CALL_US };
const RENEWAL: CallRules = { ...READ, isUrgent: true };
const ONCE: CallRules = { effect: 'once', tryTimeoutUs: Infinity, defaultUs: CALL_US };
const IDEMPOTENT: CallRules = { effect: 'idempotent', tryTimeoutUs: CALL_US, defaultUs: CALL_US };
const RULES = { read: READ, idempotent: IDEMPOTENT, once: ONCE };
const BLOCKING: CallRules = { effect: 'read', tryTimeoutUs: Infinity, defaultUs: Infinity };

/** Client of the coordination store over the etcd v3 API. Works with Synod's consensus members and with etcd. */
export class EtcdCoordination implements Coordination {
  static {
    conceal(this, 'EtcdCoordination');
  }

  private readonly failover: Failover;
  private readonly members: Target;
  private readonly session: EtcdSession;
  private readonly watches = new Set<EtcdWatches>();
  /** Stream of all watches of the clients' keys. */
  private readonly sharedWatches: EtcdWatches;
  /** Open streams, by the member's address and the token. */
  private readonly kvStreams = new Map<string, KvStream>();
  /** Streams of watches that were opened at a member which was not avoided then. */
  private readonly watchStreams = new Set<{ readonly address: string; readonly leave: () => void }>();
  private readonly renewalStreams = new Map<string, RenewalStream>();
  /** Login that a rejected call has started. All rejected calls share it. */
  private relogin: Promise<void> | undefined;
  private login: Promise<void> | undefined;
  private readonly silence: SilenceDetector;
  /** Time limit for a read at a member that is not silent. If the leader is slow, the next member would be no quicker. */
  private readonly readPatience: Patience;

  constructor(
    private readonly ports: EtcdPorts,
    options: EtcdOptions,
  ) {
    const { clock, timers, random } = ports;
    // The session logs in at the member that has rejected its token, so the loop gets no tokens.
    this.failover = new Failover({ clock, timers, random });
    const first = random.below(options.endpoints.length);
    const endpoints = [...options.endpoints.slice(first), ...options.endpoints.slice(0, first)];
    this.members = { name: 'the consensus service', candidates: () => endpoints, led: true, leader: undefined };
    this.silence = new SilenceDetector(ports);
    this.readPatience = new Patience(ports.clock, READ_TRY_US, 2 * READ_TRY_US);
    const identity: Record<string, string> = options.identity === 'service' ? { 'synod-identity': 'service' } : {};
    this.session = new EtcdSession(ports.channels, { hasleader: 'true', ...identity }, options.credentials);
    this.sharedWatches = this.openWatches();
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
      this.login ??= this.attempts(READ, UNLIMITED, (address, deadlineMs) =>
        this.unlessSilent(address, this.session.renew(address, deadlineMs)),
      ).finally(() => (this.login = undefined));
      await this.login;
    }
    return this.token;
  }

  async range(
    key: Buffer,
    rangeEnd?: Buffer,
    limit?: number,
    call = UNLIMITED,
  ): Promise<{ revision: bigint; entries: readonly CoordinationEntry[] }> {
    const { header, kvs } = await this.call(
      KV.Range,
      { key, ...rangeEndToWire(rangeEnd), ...(limit && { limit }) },
      READ,
      call,
    );
    return { revision: revisionOf(header), entries: kvs.map(entryFromWire) };
  }

  async transaction(
    request: {
      readonly compare: readonly Compare[];
      readonly success: readonly Operation[];
      readonly failure: readonly Operation[];
    },
    call = UNLIMITED,
  ): Promise<TransactionResult> {
    const message = {
      compare: request.compare.map(toCompare),
      success: request.success.map(toOperation),
      failure: request.failure.map(toOperation),
    };
    const writes = [...request.success, ...request.failure].some(({ kind }) => kind !== 'range');
    const { header, succeeded, responses } = await this.call(KV.Txn, message, writes ? ONCE : READ, call);
    const ranges = responses.map(({ responseRange }) => (responseRange?.kvs ?? []).map(entryFromWire));
    return { revision: revisionOf(header), succeeded, ranges };
  }

  /**
   * Sends a read or a write on the stream that all such requests share, which is much cheaper than a call. Only Synod's members serve this
   * stream, and only to users.
   */
  send(request: KvRequest, effect: Effect, call = UNLIMITED): Promise<KvResponse> {
    if (request.bytes > REQUEST_BYTES_MAX) {
      return Promise.reject(new SynodError('invalid-argument', `a request of ${request.bytes} bytes is too large`));
    }
    const parent = this.ports.tracer?.active();
    return this.attempts(RULES[effect], call, (address, deadlineMs) => {
      const stream = this.streamTo(address, this.kvStreams, (member, closed) => {
        for (const older of this.kvStreams.values()) older.retire();
        return new KvStream(member, closed);
      });
      const span = parent?.child(
        spanNameOf(request.body),
        { 'rpc.system': 'grpc', ...serverAttributes(address) },
        'client',
      );
      const ask = (sent: KvRequest): Promise<KvResponse> =>
        stream.request(sent, Math.ceil(deadlineMs * 1_000), call.signal);
      return (
        span?.during(() => ask({ ...request, body: { ...request.body, traceparent: span.traceparent } })) ??
        ask(request)
      );
    });
  }

  /** Grants a lease. A lost answer is no reason to fail: the lease that nobody knows has no keys, and expires. */
  async grantLease(ttlSeconds: number, call = UNLIMITED): Promise<bigint> {
    return BigInt((await this.call(LEASE.LeaseGrant, { TTL: ttlSeconds }, READ, call)).ID);
  }

  /** Renews a lease. If a member is slow, asks another one too, and takes the first answer. */
  async keepLeaseAlive(lease: bigint, given = UNLIMITED): Promise<number> {
    const { clock, timers } = this.ports;
    const call = orWithin(given, clock, RENEWAL.defaultUs);
    let isWanted = true;
    let asked: string | undefined;
    // The slower try is not aborted, so that it can still show that its member is down.
    const rules = { ...RENEWAL, delivery: { inDoubt: false, failure: undefined, isWanted: () => isWanted } };
    const renewAt = (address: string, deadlineMs: number): Promise<number> => {
      asked = address;
      const stream = this.streamTo(address, this.renewalStreams, (member, closed) => new RenewalStream(member, closed));
      return stream.renew(lease, Math.ceil(deadlineMs * 1_000), call.signal);
    };
    const first = this.attempts(rules, call, renewAt);
    let cancelSecond: Cancel | undefined;
    const second = new Promise<number>((resolve) => {
      const leftUs = Math.max(0, call.deadlineUs - clock.monotonicUs());
      cancelSecond = timers.after(Math.min(HEDGE_US, Math.floor(leftUs / 4)), () => {
        const others = this.members.candidates().filter((address) => address !== asked);
        const target = { ...this.members, candidates: () => others, leader: undefined };
        if (others.length > 0) resolve(this.attempts(rules, call, renewAt, target).catch(() => first));
      });
    });
    try {
      return await Promise.race([first, second]);
    } finally {
      isWanted = false;
      cancelSecond?.();
    }
  }

  /** Revokes a lease. Succeeds also if the lease is already gone, as it is after a try whose answer was lost. */
  async revokeLease(lease: bigint, call = UNLIMITED): Promise<void> {
    await this.attempts(IDEMPOTENT, call, (address, deadlineMs) =>
      this.callAt(address, LEASE.LeaseRevoke, { ID: lease.toString() }, { deadlineMs, signal: call.signal }).catch(
        (error: unknown) => {
          if (!(error instanceof SynodError) || error.kind !== 'not-found') throw error;
        },
      ),
    );
  }

  /** Calls a unary gRPC method that changes nothing, such as `Access/Resolve`. Tries the next member if a member does not answer. */
  read<Request extends MessageShape, Response extends MessageShape>(
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
    call = UNLIMITED,
  ): Promise<Response['output']> {
    return this.call(method, request, READ, call);
  }

  /** Calls a unary gRPC method that changes state, such as `Auth/UserAdd`. Never repeats a call that may have taken effect. */
  write<Request extends MessageShape, Response extends MessageShape>(
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
    call = UNLIMITED,
  ): Promise<Response['output']> {
    return this.call(method, request, ONCE, call);
  }

  /**
   * Calls a blocking gRPC method, such as `Lock`. After a disconnect, the client repeats the call on another member. The method must
   * therefore be idempotent: for example, a repeated `Lock` call keeps the caller's position in the lock queue.
   * The call has no default time limit.
   */
  wait<Request extends MessageShape, Response extends MessageShape>(
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
    call = UNLIMITED,
  ): Promise<Response['output']> {
    return this.call(method, request, BLOCKING, call);
  }

  /**
   * Calls a server-streaming method that changes nothing, and that only the leader serves. Tries other members until the first response.
   * Disposing of the result cancels the call.
   */
  streamFromLeader<Request extends MessageShape, Response extends MessageShape>(
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
  ): Promise<{ readonly first: Response['output']; readonly rest: AsyncIterable<Response['output']> } & Disposable> {
    const { channels, clock } = this.ports;
    return this.attempts(READ, UNLIMITED, async (address, deadlineMs) => {
      const ending = new AbortController();
      const options = { idempotent: true, metadata: this.session.metadata, signal: ending.signal };
      const responses = channels.callServerStream(address, method, request, options);
      const next = (): ReturnType<typeof responses.next> => this.unlessSilent(address, responses.next());
      try {
        const first = await waitFor(this.ports, callWithin(clock, Math.ceil(deadlineMs * 1_000)), next(), address);
        if (first.done === true) throw new SynodError('unavailable', `${address} has sent no response`);
        const rest = { [Symbol.asyncIterator]: () => ({ next: () => next().catch(throwAsRead) }) };
        return { first: first.value, rest, [Symbol.dispose]: () => ending.abort() };
      } catch (error) {
        ending.abort();
        throw error;
      }
    });
  }

  watch(range: WatchRange, handler: WatchHandler): () => void {
    if (this.failover.closed.aborted) return () => undefined;
    if (!range.key.subarray(0, RESERVED_PREFIX.length).equals(RESERVED_PREFIX))
      return this.sharedWatches.add(range, handler);
    // A secure member refuses a watch of Synod's own keys on a stream that has many watches.
    const own = this.openWatches();
    own.add(range, handler);
    return () => {
      this.watches.delete(own);
      own.close();
    };
  }

  avoid(isAvoided: (address: string) => boolean): void {
    this.members.avoids = isAvoided;
    if (this.members.candidates().every(isAvoided)) return;
    for (const { address, leave } of [...this.watchStreams]) if (isAvoided(address)) leave();
  }

  /** Ends all watches, streams and retries. The connections stay open, because they belong to the caller. */
  close(): void {
    this.failover.close();
    for (const each of [...this.watches, ...this.kvStreams.values(), ...this.renewalStreams.values()]) each.close();
  }

  private openWatches(): EtcdWatches {
    const watches = new EtcdWatches({
      timers: this.ports.timers,
      session: this.session,
      failover: (signal, serve) =>
        this.attempts(BLOCKING, { ...UNLIMITED, signal }, (address) => serve(this.memberForWatches(address))),
    });
    this.watches.add(watches);
    return watches;
  }

  /** Returns the open stream to a member for the present token, or opens one. */
  private streamTo<Stream>(
    address: string,
    streams: Map<string, Stream>,
    open: (member: Member, closed: () => void) => Stream,
  ): Stream {
    this.failover.closed.throwIfAborted();
    const key = `${address} ${this.token}`;
    const stream = streams.get(key) ?? open(this.memberAt(address), () => streams.delete(key));
    streams.set(key, stream);
    return stream;
  }

  /** Returns a member whose stream also ends when that member becomes avoided. The watches then resume at another one. */
  private memberForWatches(address: string): Member {
    const member = this.memberAt(address);
    const observe: Member['observe'] = (end) => {
      const stream = { address, leave: () => end(new SynodError('unavailable', `${address} is sick or cordoned`)) };
      if (this.members.avoids?.(address) !== true) this.watchStreams.add(stream);
      const stop = member.observe(end);
      return () => {
        this.watchStreams.delete(stream);
        stop();
      };
    };
    return { ...member, observe };
  }

  private memberAt(address: string): Member {
    const observe: Member['observe'] = (silent) => this.silence.observe(address, () => silent(fellSilent(address)));
    return {
      ports: this.ports,
      address,
      metadata: this.session.metadata,
      patience: this.silence.patienceWith(address),
      observe,
      heard: () => this.silence.heard(address),
      pulsed: () => this.silence.pulsed(address),
    };
  }

  private call<Request extends MessageShape, Response extends MessageShape>(
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
    rules: CallRules,
    call: Call,
  ): Promise<Response['output']> {
    const idempotent = rules.effect === 'read';
    return this.attempts(rules, call, (address, deadlineMs) =>
      this.callAt(address, method, request, { idempotent, deadlineMs, signal: call.signal }),
    );
  }

  private callAt<Request extends MessageShape, Response extends MessageShape>(
    address: string,
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
    options: CallOptions & { readonly deadlineMs: number },
  ): Promise<Response['output']> {
    const { metadata } = this.session;
    return this.unlessSilent(
      address,
      this.ports.channels.callUnary(address, method, request, { ...options, metadata }),
    );
  }

  /** Tries a call on each member in turn until one answers. Fails over only if the call is safe to retry. */
  private attempts<T>(
    rules: CallRules,
    given: Call,
    ask: (address: string, deadlineMs: number) => Promise<T>,
    target = this.members,
  ): Promise<T> {
    const { failover, ports } = this;
    const call = orWithin(given, ports.clock, rules.defaultUs);
    return failover.run(target, call, rules, async (address, usualUs) => {
      const startUs = ports.clock.monotonicUs();
      const patience = rules.tryTimeoutUs === READ_TRY_US ? this.readPatience : undefined;
      const timeoutUs = Math.max(usualUs, Math.min(patience?.us ?? 0, call.deadlineUs - startUs));
      try {
        const answer = await this.admitted(address, call, timeoutUs, ask);
        failover.markUp(address);
        return answer;
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        const failure = asFailure(error);
        // Another member may be able to answer the next call, even if it is not safe to repeat this one.
        const isDown = failure.kind === 'unavailable' || (failure.kind === 'outcome-unknown' && !isAnswer(failure));
        if (isDown && call.signal?.aborted !== true) failover.markDown(address);
        throw failure;
      } finally {
        patience?.recordDelay(ports.clock.monotonicUs() - startUs);
      }
    });
  }

  /** Waits for a member's response. Fails with `outcome-unknown` if the member becomes unresponsive first. */
  private unlessSilent<T>(address: string, answer: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const stop = this.memberAt(address).observe(reject);
      answer.finally(stop).then(resolve, reject);
    });
  }

  /** Calls one member. If the member requires a new access token, requests the token and calls again. */
  private async admitted<T>(
    address: string,
    call: Call,
    timeoutUs: number,
    ask: (address: string, deadlineMs: number) => Promise<T>,
  ): Promise<T> {
    const { token } = this;
    try {
      return await ask(address, timeoutUs / 1_000);
    } catch (error) {
      if (!this.session.mayRenewAfter(error)) throw error;
    }
    if (this.token === token) {
      this.relogin ??= this.session.renew(address, READ_TRY_US / 1_000).finally(() => (this.relogin = undefined));
      await waitFor(this.ports, call, this.relogin, 'a login').catch((error: unknown) => {
        throw failureOfRead(error);
      });
    }
    const leftUs = Math.min(timeoutUs, call.deadlineUs - this.ports.clock.monotonicUs());
    if (leftUs <= 0 || call.signal?.aborted === true)
      throw new SynodError('unavailable', 'the call ended during a login');
    return ask(address, leftUs / 1_000);
  }
}

function throwAsRead(error: unknown): never {
  throw failureOfRead(error);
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

/** Corrects the kind of errors for which etcd's status misleads. A member rejects these calls, so they have no effect. */
function asFailure(error: SynodError): SynodError {
  const details = statusOf(error)?.details;
  if (details === 'etcdserver: no leader') return new SynodError('unavailable', error.message, { cause: error });
  if (details === 'etcdserver: mvcc: database space exceeded')
    return new SynodError('no-space', error.message, error.details);
  return error;
}
