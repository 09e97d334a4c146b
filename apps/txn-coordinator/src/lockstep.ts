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
 * Keeps concurrent commits in step. Requests that leave together get their answers together, so the next requests share messages and disk
 * syncs too. Waiting at most doubles the latency of a request, so a blocked request cannot stall the others.
 */
export class Lockstep {
  private round: Round | undefined;

  constructor(private readonly ports: { readonly clock: Clock; readonly timers: Timers }) {}

  /** Returns the result of a request, once the other requests of this event-loop turn have their results too. */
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
