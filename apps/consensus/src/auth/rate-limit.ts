import type { Clock } from '@synod/runtime';

const PERIOD_US = 1_000_000;

/** Limits the amount of a resource that each caller takes per second. */
export class RateLimit {
  /** Amount that each caller has taken in the current period. */
  private readonly taken = new Map<string, number>();
  private periodEndUs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly perSecondMax: number,
  ) {}

  /** Charges an amount to a caller. Returns false, and charges nothing, if the caller would exceed the limit. */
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
