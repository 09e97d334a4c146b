import { type Confirmation, type CoordinationEntry, oracleKey, TimestampOracle } from '@synod/metadata';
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

export interface TimestampServiceOptions {
  readonly ports: {
    readonly clock: Clock;
    readonly timers: Timers;
    readonly random: Random;
    readonly log: Log;
    readonly tracer?: Tracer | undefined;
  };
  readonly coordination: LocalCoordination;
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
  readonly peerAddresses: ReadonlyMap<NodeId, string>;
}

/** Serves timestamps. The timestamp oracle runs on the leader. The other members forward requests to the leader, or return its address. */
export class TimestampService implements BackgroundTask {
  private readonly protocol = oracleProtocol();
  private readonly oracle: TimestampOracle;
  /** Cached copy of the timestamp oracle's entry in the coordination store. Valid until this member applies another log entry. */
  private cached: { readonly applied: number; readonly record: CoordinationEntry | undefined } | undefined;
  /** Connection for forwarding requests to the leader. It may still point to a former leader. */
  private forwarding: RequestStream<TimestampRequest, TimestampResponse> | undefined;

  constructor(private readonly options: TimestampServiceOptions) {
    const { ports, coordination } = options;
    this.oracle = new TimestampOracle({
      ...ports,
      coordination,
      readByQuorum: () => this.readByQuorum(),
      confirmRecord: () => options.confirm(oracleKey()),
    });
  }

  /** Whether this member issues the timestamps. May still be true for a short time after another member has taken over. */
  get isHolder(): boolean {
    return this.oracle.holds;
  }

  /** Accepts streams of timestamp requests: from clients on the client port, and from members on the peer port. */
  serve(): void {
    const { clientTransport, peerTransport, ports, guard } = this.options;
    const handle = (request: TimestampRequest, caller: Caller | undefined): Promise<TimestampResponse> =>
      guard === undefined
        ? this.answer(request)
        : guard.admit(caller, request.kind === 'attest' ? 0 : request.count).then(() => this.answer(request));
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
    const request = { kind: 'timestamps', count: 1 } as const;
    try {
      return (await this.confirmed(1)).first;
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'not-leader') throw error;
      const leader = this.options.otherLeader();
      const address = leader === undefined ? undefined : this.options.peerAddresses.get(leader);
      if (address === undefined) throw error;
      const answer = await this.streamTo(address).request(request, { timeoutUs: FORWARDED_TIMEOUT_US });
      if (answer.kind === 'timestamps') return answer.first;
      throw new SynodError('corrupt', `the oracle answered with ${answer.kind}`);
    }
  }

  lead(): void {
    this.oracle.start();
  }

  resign(): void {
    this.oracle.stop();
  }

  stop(): void {
    this.forwarding?.close();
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
    return Promise.resolve({ kind: 'timestamps', first, count, lead: { ...lead, clusterId } });
  }

  /** Invariant `oracle-lease-follows-the-request`: the lease is checked after the request has arrived. Without one, a majority is asked. */
  private async leased(count: number): Promise<IssuedTimestamps> {
    const barrier = await this.options.group.readBarrier('local');
    const first = barrier.kind === 'ready' ? this.oracle.unconfirmed(count) : undefined;
    return first === undefined ? this.confirmed(count) : { kind: 'timestamps', first, count };
  }

  private async confirmed(count: number): Promise<IssuedTimestamps> {
    try {
      const { first } = await this.oracle.timestamps(count);
      return { kind: 'timestamps', first, count };
    } catch (error) {
      throw this.withHint(error);
    }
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
