import { oracleProtocol, type TimestampRequest, type TimestampResponse } from '@synod/messages';
import { type Call, callWithin, type Cancel, SynodError, type Target, type Traced, waitFor } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { ClientPorts } from './ports';
import { FailoverClient } from './routing/failover-client';

/** Maximum number of timestamps in one request to the oracle. */
const BATCH_MAX = 1 << 18;
/** Time limit for receiving a timestamp, including retries. */
const TIMEOUT_US = 10_000_000;
/**
 * Initial timeout for a timestamp request. It is short, because one transaction may hit this timeout three times: at the client, at the
 * coordinator and at the shard.
 */
const TRY_TIMEOUT_US = 300_000;

interface Waiter extends Traced {
  readonly count: number;
  readonly resolve: (first: Timestamp) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Requests timestamps from the oracle, with one request for all waiting callers. Invariant `timestamps-follow-their-request`: a caller's
 * timestamp always comes from a request sent after the call began.
 */
export class TimestampClient {
  private readonly failover: FailoverClient<TimestampRequest, TimestampResponse>;
  private readonly oracle: Target;
  private waiting: Waiter[] = [];
  private asking = false;
  private cancelFlush: Cancel | undefined;

  /**
   * Creates a client for the timestamp oracle.
   * @param endpoints function that returns the addresses of the consensus members, in any order
   */
  constructor(
    private readonly ports: ClientPorts,
    endpoints: () => readonly string[],
  ) {
    this.failover = new FailoverClient<TimestampRequest, TimestampResponse>(ports, oracleProtocol());
    this.oracle = { name: 'the timestamp oracle', candidates: endpoints, led: true, leader: undefined };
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

  /** Returns one timestamp within the limits of a call. A time limit of the call replaces that of `next`. */
  async nextFor(call: Call): Promise<Timestamp> {
    for (;;) {
      call.signal?.throwIfAborted();
      try {
        return await waitFor(this.ports, call, this.next(), 'a timestamp');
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
    if (this.asking || this.cancelFlush !== undefined) return;
    this.cancelFlush = this.ports.timers.after(0, () => {
      this.cancelFlush = undefined;
      void this.flush();
    });
  }

  private async flush(): Promise<void> {
    const batch = this.takeBatch();
    if (batch.length === 0) return;
    this.asking = true;
    try {
      await (this.ports.tracer?.shared(batch, this.serve.bind(this, batch)) ?? this.serve(batch));
    } finally {
      this.asking = false;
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
      // A lost timestamp does no harm, so the request counts as a read.
      const rules = { effect: 'read', tryTimeoutUs: TRY_TIMEOUT_US, isPatient: true } as const;
      const call = callWithin(this.ports.clock, TIMEOUT_US);
      const answer = await this.failover.ask(this.oracle, { kind: 'timestamps', count }, call, rules);
      let next = answer.first;
      for (const waiter of batch) {
        waiter.resolve(next);
        next += BigInt(waiter.count);
      }
    } catch (error) {
      for (const waiter of batch) waiter.reject(error);
    }
  }
}
