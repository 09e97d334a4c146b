import type { Cancel, Clock, Timers } from '@synod/runtime';

/** Upper limit for holding back an answer. */
const HOLD_US_MAX = 20_000;

/** Requests that were sent in one event-loop turn. */
interface Round {
  readonly sentUs: number;
  unanswered: number;
  /** Resolves when the answers may be delivered. */
  readonly released: Promise<void>;
  readonly release: () => void;
  cancelHold?: Cancel;
}

/**
 * Synchronizes concurrent commits, so that they share messages and disk syncs. Requests that are sent together wait for each other's
 * answers. The wait has a time limit, and at most doubles a request's latency.
 */
export class Lockstep {
  private round: Round | undefined;

  constructor(private readonly ports: { readonly clock: Clock; readonly timers: Timers }) {}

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
    round.cancelHold ??= timers.after(Math.min(clock.monotonicUs() - round.sentUs, HOLD_US_MAX), round.release);
  }
}
