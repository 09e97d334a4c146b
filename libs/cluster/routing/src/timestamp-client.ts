import {
  type AnswerTo,
  confirms,
  type IssuedTimestamps,
  oracleProtocol,
  type TimestampRequest,
  type TimestampResponse,
} from '@synod/messages';
import {
  type Call,
  callWithin,
  type Cancel,
  Patience,
  pipelineDepth,
  SynodError,
  type Target,
  type Traced,
  waitFor,
} from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { ClientPorts } from './ports';
import { Attesters } from './pipeline/send/attesters';
import { FailoverClient } from './pipeline/send/failover-client';
import type { Routing } from './routing/routing';

/** Maximum number of timestamps in one request to the oracle. */
const BATCH_MAX = 1 << 18;
/** Time limit for receiving a timestamp, including retries. */
const TIMEOUT_US = 10_000_000;
/**
 * Least time limit of a request's first try, also as a multiple of that of an attester. It is short, because one transaction may meet it
 * three times: at the client, at the coordinator and at the shard.
 */
const FIRST_TRY = { us: 300_000, attesterLimits: 3 } as const;

type Attested = AnswerTo<{ kind: 'attest' }>;

interface Waiter extends Traced {
  readonly count: number;
  readonly resolve: (first: Timestamp) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Requests timestamps from the oracle, with one request for all waiting callers. Invariant `timestamps-follow-their-request`: a caller's
 * timestamp always comes from a request sent after the call began.
 *
 * The client confirms the oracle as a reader confirms a shard's leader: it asks one more member at the same time. Invariant
 * `oracle-is-attested`: if that member has promised no higher ballot, no later oracle had issued a timestamp when the request began.
 */
export class TimestampClient {
  /** Latest timestamp, its lead over the members' clocks, and the monotonic time at which it arrived. */
  latest: { readonly ts: Timestamp; readonly aheadMs: number; readonly atUs: number } = {
    ts: 0n,
    aheadMs: 0,
    atUs: -Infinity,
  };
  private readonly failover: FailoverClient<TimestampRequest, TimestampResponse>;
  private readonly oracle: Target;
  private readonly attesters: Attesters;
  private readonly patience: Patience;
  private readonly members: Target | undefined;
  private waiting: Waiter[] = [];
  private inflight = 0;
  private cancelFlush: Cancel | undefined;
  /** Start of the first request since the latest timestamp arrived. */
  private askedAtUs: number | undefined;

  /**
   * Creates a client for the timestamp oracle.
   * @param endpoints function that returns the addresses of the consensus members, in any order
   * @param routing source of the attesters. Without it, the oracle asks a majority itself.
   */
  constructor(
    private readonly ports: ClientPorts,
    endpoints: () => readonly string[],
    routing?: Pick<Routing, 'service' | 'zones' | 'routes' | 'avoids'>,
  ) {
    this.failover = new FailoverClient({ ...ports, routes: routing?.routes }, oracleProtocol());
    const members = (this.members = routing?.service('consensus', 0));
    // A forwarded port may have the address that another member has registered, and a hint to that member would then never be followed.
    const candidates = ports.isTunnelled === true && members !== undefined ? () => members.candidates() : endpoints;
    this.oracle = { name: 'the timestamp oracle', candidates, led: true, leader: undefined };
    this.attesters = new Attesters(
      ports.clock,
      routing?.zones.isNear ?? (() => false),
      (address, timeoutUs) => this.attest(address, timeoutUs),
      routing?.avoids,
    );
    this.patience = new Patience(ports.clock, FIRST_TRY.us);
  }

  /** Measured time that a confirmed timestamp takes; 0 while it is unknown. */
  get roundTripUs(): number {
    return this.attesters.roundTrip.us;
  }

  /** Time for which this client has asked for timestamps in vain; 0 if its latest request was answered. */
  get waitUs(): number {
    return this.askedAtUs === undefined ? 0 : this.ports.clock.monotonicUs() - this.askedAtUs;
  }

  /**
   * Requests `count` consecutive timestamps, which no other caller receives.
   * @param count 1 to 2^18
   * @returns the first of the timestamps
   * @throws {SynodError} `unavailable` if no timestamp arrived
   */
  next(count = 1): Promise<Timestamp> {
    return new Promise((resolve, reject) => {
      this.waiting.push({ count, resolve, reject, span: this.ports.tracer?.active() });
      this.flushSoon();
    });
  }

  /** Requests timestamps within the limits of a call. A time limit of the call replaces that of `next`. */
  async nextFor(call: Call, count = 1): Promise<Timestamp> {
    for (;;) {
      call.signal?.throwIfAborted();
      try {
        return await waitFor(this.ports, call, this.next(count), 'a timestamp');
      } catch (error) {
        const hasTime = call.deadlineUs < Infinity && this.ports.clock.monotonicUs() < call.deadlineUs;
        const isOutage = error instanceof SynodError && error.kind === 'unavailable';
        if (!hasTime || !isOutage || this.failover.closed.aborted) throw error;
      }
    }
  }

  close(): void {
    this.cancelFlush?.();
    this.cancelFlush = undefined;
    this.failover.close();
    for (const waiter of this.waiting.splice(0)) waiter.reject(new SynodError('unavailable', 'the client is closed'));
  }

  /** Defers the next request to the end of this event-loop turn, so that concurrent callers share it. */
  private flushSoon(): void {
    if (this.cancelFlush !== undefined || (this.inflight > 0 && this.inflight >= pipelineDepth(this.roundTripUs)))
      return;
    this.cancelFlush = this.ports.timers.after(0, () => {
      this.cancelFlush = undefined;
      void this.flush();
    });
  }

  private async flush(): Promise<void> {
    const batch = this.takeBatch();
    if (batch.length === 0) return;
    this.inflight++;
    try {
      await (this.ports.tracer?.shared(batch, this.serve.bind(this, batch)) ?? this.serve(batch));
    } finally {
      this.inflight--;
      if (this.waiting.length > 0) this.flushSoon();
    }
  }

  private takeBatch(): Waiter[] {
    let count = 0;
    const fits = this.waiting.findIndex((waiter, index) => {
      count += waiter.count;
      return count > BATCH_MAX && index > 0;
    });
    return this.waiting.splice(0, fits < 0 ? this.waiting.length : fits);
  }

  private async serve(batch: readonly Waiter[]): Promise<void> {
    const count = batch.reduce((sum, waiter) => sum + waiter.count, 0);
    try {
      let next = await this.fetch(count);
      for (const waiter of batch) {
        waiter.resolve(next);
        next += BigInt(waiter.count);
      }
    } catch (error) {
      for (const waiter of batch) waiter.reject(error);
    }
  }

  /** Returns the first of `count` confirmed timestamps. */
  private async fetch(count: number): Promise<Timestamp> {
    const { attesters, oracle } = this;
    const { clock } = this.ports;
    const sentUs = clock.monotonicUs();
    this.askedAtUs ??= sentUs;
    const call = callWithin(clock, TIMEOUT_US);
    const { leader } = oracle;
    const attester = leader && attesters.choose(this.members?.candidates() ?? [], leader);
    const asked = this.ask(count, call, attester === undefined ? undefined : true);
    const attesting =
      attester === undefined
        ? undefined
        : this.attest(attester).catch((error: unknown) => attesters.failed(attester, error));
    let issued = await asked;
    if (oracle.leader === leader) this.patience.recordDelay(clock.monotonicUs() - sentUs);
    if (issued.lead !== undefined && !isConfirmed(issued.lead, await attesting)) {
      // The attester may be a learner, or the oracle itself under another name.
      if (attester !== undefined) attesters.failed(attester);
      issued = await this.ask(count, call);
    }
    const atUs = clock.monotonicUs();
    attesters.roundTrip.record(sentUs, atUs);
    this.latest = { ts: issued.first, aheadMs: issued.aheadMs ?? 0, atUs };
    this.askedAtUs = undefined;
    return issued.first;
  }

  private ask(count: number, call: Call, attested?: true): Promise<IssuedTimestamps> {
    const tryTimeoutUs = Math.max(this.patience.us, FIRST_TRY.attesterLimits * this.attesters.timeoutUs);
    const rules = { tryTimeoutUs, isPatient: true };
    return this.failover.ask(this.oracle, { kind: 'timestamps', count, attested }, call, rules);
  }

  private attest(address: string, timeoutUs = this.attesters.timeoutUs): Promise<Attested> {
    return this.failover.askAt(address, { kind: 'attest' }, timeoutUs);
  }
}

function isConfirmed(lead: NonNullable<IssuedTimestamps['lead']>, answer: Attested | undefined): boolean {
  return answer?.clusterId === lead.clusterId && confirms(answer, lead);
}
