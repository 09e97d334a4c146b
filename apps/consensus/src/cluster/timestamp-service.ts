import {
  type Confirmation,
  type CoordinationEntry,
  type OracleClock,
  oracleKey,
  type OracleTime,
  TimestampOracle,
} from '@synod/metadata';
import { type IssuedTimestamps, oracleProtocol, type TimestampRequest, type TimestampResponse } from '@synod/messages';
import type { NodeId, ReconfigurableGroup } from '@synod/groups';
import {
  type Caller,
  type Clock,
  type Log,
  type Random,
  RequestStream,
  serveRequests,
  SynodError,
  type Timers,
  type Tracer,
  type Transport,
} from '@synod/runtime';
import type { TimestampGuard } from './timestamp-guard';
import type { BackgroundTask } from '../background-task';
import type { LocalCoordination } from './local-coordination';

/** Maximum number of concurrent timestamp requests. */
const INFLIGHT_MAX = 16_384;
const FORWARDED_TIMEOUT_US = 5_000_000;
/** Times after a redirect between which a caller's return shows that it cannot reach the leader. The member forwards until the second. */
const RETURN_US = { min: 1_000_000, max: 60_000_000 } as const;

export interface TimestampServiceOptions {
  readonly ports: {
    readonly clock: Clock;
    readonly timers: Timers;
    readonly random: Random;
    readonly log: Log;
    readonly tracer?: Tracer | undefined;
  };
  readonly coordination: LocalCoordination;
  readonly time: OracleTime;
  readonly group: Pick<ReconfigurableGroup<unknown>, 'quorumBarrier' | 'readBarrier' | 'lead' | 'status'>;
  readonly clusterId: string;
  /** Whether the leader's lease confirms the oracle, in place of a majority. Timestamps then depend on the members' clocks. */
  readonly isLeased: boolean;
  readonly clientTransport: Transport;
  readonly peerTransport: Transport;
  /** Access check and rate limit for callers that request timestamps. Present only in a secure cluster. */
  readonly guard?: TimestampGuard | undefined;
  /** Compares this member's records of an internal key with those of the other members. */
  readonly confirm: (key: Buffer) => Promise<Confirmation>;
  /** Returns the leader if it is known and is another member; undefined otherwise. */
  readonly otherLeader: () => NodeId | undefined;
  /** Returns the address at which clients can reach a member. */
  readonly clientAddress: (member: NodeId) => string | undefined;
  /** Checks the link to the leader in the background. */
  readonly suspect: (leader: NodeId) => void;
  readonly peerAddresses: ReadonlyMap<NodeId, string>;
}

/**
 * Serves timestamps. The timestamp oracle runs on the leader, and the other members return its address. Invariant
 * `returning-caller-is-served`: if a caller comes back although the leader has stayed, a member forwards its requests. No tunnel helps
 * such a caller if the leader's client port takes no new connections.
 */
export class TimestampService implements BackgroundTask {
  private readonly protocol = oracleProtocol();
  private readonly oracle: TimestampOracle;
  /** Cached copy of the timestamp oracle's entry in the coordination store. Valid until this member applies another log entry. */
  private cached: { readonly applied: number; readonly record: CoordinationEntry | undefined } | undefined;
  /** Connection for forwarding requests to the leader. It may still point to a former leader. */
  private forwarding: RequestStream<TimestampRequest, TimestampResponse> | undefined;

  /** First redirect of each connection to the present leader. */
  private readonly redirects = new WeakMap<Caller, { readonly leader: NodeId; readonly atUs: number }>();
  /** Functions that refuse the requests whose rights are being checked. */
  private readonly admitting = new Set<() => void>();

  constructor(private readonly options: TimestampServiceOptions) {
    const { ports, coordination } = options;
    this.oracle = new TimestampOracle({
      ...ports,
      coordination,
      time: options.time,
      readByQuorum: () => this.readByQuorum(),
      confirmRecord: () => options.confirm(oracleKey()),
    });
  }

  /** Whether this member issues the timestamps. May still be true for a short time after another member has taken over. */
  get isHolder(): boolean {
    return this.oracle.holds;
  }

  /** Time by which the timestamps are ahead of the majority's clocks. It is 0 up to 5 s, and unless this member holds the oracle. */
  get aheadMs(): number {
    const clock = this.oracle.clock();
    return (clock && this.oracle.aheadMs(clock.nextTs)) ?? 0;
  }

  /** Accepts streams of timestamp requests: from clients on the client port, and from members on the peer port. */
  serve(): void {
    const { clientTransport, peerTransport, ports, guard } = this.options;
    const handle = (request: TimestampRequest, caller: Caller | undefined): Promise<TimestampResponse> => {
      if (request.kind === 'timestamps' && !this.oracle.holds) return this.passOn(request.count, caller);
      if (guard === undefined) return this.answer(request);
      return this.admit(caller, request.kind === 'attest' ? 0 : request.count).then(() => this.answer(request));
    };
    // Members use the peer port, because they may have no certificate for the client port.
    for (const transport of new Set([clientTransport, peerTransport])) {
      serveRequests({ ...ports, transport }, this.protocol, handle, {
        inflightMax: INFLIGHT_MAX,
        identify: (caller) => guard?.identify(caller),
        failed: (error) => ports.log.error('a request for timestamps failed', { error: String(error) }),
      });
    }
  }

  /**
   * Returns one timestamp. Forwards the request if another member leads.
   * @throws {SynodError} the errors of `TimestampOracle.timestamps`
   */
  async next(): Promise<bigint> {
    try {
      return (await this.confirmed(1)).first;
    } catch (error) {
      const leader = this.options.otherLeader();
      if (!(error instanceof SynodError) || error.kind !== 'not-leader' || leader === undefined) throw error;
      return (await this.forward(leader, 1)).first;
    }
  }

  /** Returns undefined unless this member holds the oracle. */
  clock(): OracleClock | undefined {
    return this.oracle.clock();
  }

  /**
   * Issues a timestamp and calls `read` in the same turn, so that no change is applied in between. Then confirms the timestamp.
   * @throws {SynodError} the errors of `TimestampOracle.timestamps`
   */
  async atOneInstant<T>(read: (ts: bigint) => T): Promise<T> {
    // This request extends the reserved range of an idle oracle.
    await this.confirmed(1);
    const [termTs, ts] = [this.clock()?.termTs, this.oracle.unconfirmed(1)];
    if (ts === undefined) throw new SynodError('unavailable', 'the timestamp oracle has no timestamps left; try again');
    const result = read(ts);
    await this.confirmed(1);
    if (this.clock()?.termTs !== termTs) throw new SynodError('not-leader', 'the timestamp oracle was taken over');
    return result;
  }

  lead(): void {
    this.oracle.start();
  }

  resign(): void {
    this.oracle.stop();
    for (const refuse of this.admitting) refuse();
  }

  stop(): void {
    this.forwarding?.close();
  }

  /**
   * Checks a caller's rights. Invariant `deposed-oracle-holds-no-caller`: the check needs a leader, and a member that is cut off would
   * wait for one for seconds. So it ends with this member's leadership, and a redirect needs none.
   */
  private admit(caller: Caller | undefined, count: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const refuse = (): void => reject(new SynodError('not-leader', 'this member no longer leads'));
      this.admitting.add(refuse);
      Promise.resolve(this.options.guard?.admit(caller, count))
        .finally(() => this.admitting.delete(refuse))
        .then(resolve, reject);
    });
  }

  /** Redirects a caller to the leader, or forwards its request. */
  private async passOn(count: number, caller: Caller | undefined): Promise<IssuedTimestamps> {
    const leader = this.options.otherLeader();
    if (leader !== undefined && caller !== undefined && this.hasReturned(caller, leader)) {
      await this.admit(caller, count);
      try {
        return await this.forward(leader, count);
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        this.options.suspect(leader);
      }
    }
    throw this.withHint(new SynodError('not-leader', 'this member does not hold the timestamp oracle'));
  }

  private hasReturned(caller: Caller, leader: NodeId): boolean {
    const atUs = this.options.ports.clock.monotonicUs();
    const first = this.redirects.get(caller);
    if (first?.leader === leader && atUs - first.atUs < RETURN_US.max) return atUs - first.atUs >= RETURN_US.min;
    this.redirects.set(caller, { leader, atUs });
    return false;
  }

  private async forward(leader: NodeId, count: number): Promise<IssuedTimestamps> {
    const address = this.options.peerAddresses.get(leader);
    if (address === undefined) throw new SynodError('not-leader', `the address of ${leader} is not known`);
    const answer = await this.streamTo(address).request(
      { kind: 'timestamps', count },
      { timeoutUs: FORWARDED_TIMEOUT_US },
    );
    if (answer.kind === 'timestamps') return answer;
    throw new SynodError('corrupt', `the oracle answered with ${answer.kind}`);
  }

  private answer(request: TimestampRequest): Promise<TimestampResponse> {
    const { group, clusterId, isLeased } = this.options;
    if (request.kind === 'attest') {
      // A promise in memory only makes the answer stricter, and a promise that a crash has lost was never sent.
      const { replicaId: attester, promised } = group.status();
      return Promise.resolve({ kind: 'attestation', attester, ...promised, clusterId });
    }
    const { count, attested } = request;
    if (isLeased) return this.leased(count);
    // The oracle stops when this member stops leading, so it has taken over in the ballot of `lead`.
    const lead = attested && group.lead?.();
    const first = lead && this.oracle.unconfirmed(count);
    if (lead === undefined || first === undefined) return this.confirmed(count);
    return Promise.resolve(this.issued(first, count, { ...lead, clusterId }));
  }

  /** Invariant `oracle-lease-follows-the-request`: the lease is checked after the request has arrived. Without one, a majority is asked. */
  private async leased(count: number): Promise<IssuedTimestamps> {
    const barrier = await this.options.group.readBarrier('local');
    const first = barrier.kind === 'ready' ? this.oracle.unconfirmed(count) : undefined;
    return first === undefined ? this.confirmed(count) : this.issued(first, count);
  }

  /** Issues timestamps that a majority has confirmed. Never forwards the request. */
  async confirmed(count: number): Promise<IssuedTimestamps> {
    try {
      const { first } = await this.oracle.timestamps(count);
      return this.issued(first, count);
    } catch (error) {
      throw this.withHint(error);
    }
  }

  private issued(first: bigint, count: number, lead?: IssuedTimestamps['lead']): IssuedTimestamps {
    return { kind: 'timestamps', first, count, lead, aheadMs: this.oracle.aheadMs(first) };
  }

  private async readByQuorum(): Promise<CoordinationEntry | undefined> {
    const barrier = await this.options.group.quorumBarrier();
    if (barrier.kind !== 'ready')
      throw new SynodError(barrier.kind, 'no majority has confirmed that this member leads; try again');
    const { applied } = barrier;
    if (this.cached?.applied !== applied)
      this.cached = { applied, record: await this.options.coordination.localEntry(oracleKey()) };
    return this.cached.record;
  }

  /** Adds the leader's client address to a `not-leader` error. */
  private withHint(error: unknown): unknown {
    if (!(error instanceof SynodError) || error.kind !== 'not-leader') return error;
    const leader = this.options.otherLeader();
    const hint = leader === undefined ? undefined : this.options.clientAddress(leader);
    return new SynodError('not-leader', error.message, hint === undefined ? { cause: error } : { hint, cause: error });
  }

  private streamTo(address: string): RequestStream<TimestampRequest, TimestampResponse> {
    if (this.forwarding?.address !== address) {
      this.forwarding?.close();
      const { ports, peerTransport: transport } = this.options;
      this.forwarding = new RequestStream<TimestampRequest, TimestampResponse>(
        { ...ports, transport },
        this.protocol,
        address,
      );
    }
    return this.forwarding;
  }
}
