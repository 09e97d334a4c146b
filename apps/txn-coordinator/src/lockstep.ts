import { type Cancel, type Clock, gatheringUs, type Timers } from '@synod/runtime';

/** Maximum time to delay a response while other requests from the same event-loop turn are still unanswered. */
const HOLD_US_MAX = 20_000;

/** Group of requests that were sent in the same event-loop turn. Their responses are delivered together. */
interface Round {
  readonly sentUs: number;
  unanswered: number;
  /** Promise that resolves when the responses to this group of requests may be delivered. */
  readonly released: Promise<void>;
  readonly release: () => void;
  cancelHold?: Cancel;
}

/**
 * Keeps concurrent commits in step, so that they share messages and disk syncs. If several requests are sent together, each response is
 * held back until the other responses arrive. The delay is capped by both a fixed limit and the request's own latency.
 * The limit shrinks with the distance from the shards, whose batches then overlap.
 */
export class Lockstep {
  private round: Round | undefined;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly roundTripUs: () => number,
  ) {}

  /** Returns a request's result, but first waits for the other requests that began in the same event-loop turn. */
  async join<T>(request: Promise<T>): Promise<T> {
    const round = (this.round ??= this.startRound());
    round.unanswered++;
    try {
      return await request;
    } finally {
      this.answered(round);
      await round.released;
    }
  }

  private startRound(): Round {
    this.ports.timers.after(0, () => (this.round = undefined));
    let release!: () => void;
    const released = new Promise<void>((resolve) => (release = resolve));
    return { sentUs: this.ports.clock.monotonicUs(), unanswered: 0, released, release };
  }

  private answered(round: Round): void {
    if (--round.unanswered === 0) {
      round.cancelHold?.();
      return round.release();
    }
    const { clock, timers } = this.ports;
    const holdUs = Math.min(clock.monotonicUs() - round.sentUs, gatheringUs(HOLD_US_MAX, this.roundTripUs()));
    round.cancelHold ??= timers.after(holdUs, round.release);
  }
}
