import type { Clock } from '@synod/runtime';

const PERIOD_US = 1_000_000;

/** Limits how much of a resource each caller may use per second. */
export class RateLimit {
  /** Amount of the rate limit that each caller has used in the current period. */
  private readonly taken = new Map<string, number>();
  private periodEndUs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly perSecondMax: number,
  ) {}

  /** Adds `amount` to a caller's usage. Returns false, and adds nothing, if the usage would exceed the limit. */
  take(caller: string, amount: number): boolean {
    const nowUs = this.clock.monotonicUs();
    if (nowUs >= this.periodEndUs) {
      this.taken.clear();
      this.periodEndUs = nowUs + PERIOD_US;
    }
    const taken = (this.taken.get(caller) ?? 0) + amount;
    if (taken > this.perSecondMax) return false;
    this.taken.set(caller, taken);
    return true;
  }
}
