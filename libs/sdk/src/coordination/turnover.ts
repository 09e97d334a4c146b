import type { Clock } from '@synod/runtime';

/** Number of recent holders whose times count. */
const SAMPLES_MAX = 8;
/** Time for each holder until two have been seen. It is that of a quick cluster, so that bids get their places in case of doubt. */
const ASSUMED_HOLD_US = 2_000;

/** Pace at which a lock changes hands, as one client sees it. */
export class Turnover {
  private readonly samples: number[] = [];
  private holdUs = ASSUMED_HOLD_US;
  private holder: bigint | undefined;
  private sinceUs: number;

  constructor(private readonly clock: Clock) {
    this.sinceUs = clock.monotonicUs();
  }

  /** Records the present holder. @param holder revision at which its key was created; undefined if the lock is free */
  see(holder: bigint | undefined): void {
    if (holder === this.holder) return;
    const nowUs = this.clock.monotonicUs();
    if (this.holder !== undefined) this.record(nowUs - this.sinceUs);
    [this.holder, this.sinceUs] = [holder, nowUs];
  }

  /** Returns the probable wait after a number of places. The present holder is expected to stay for as long again as it has stayed. */
  expectedWaitUs(placeCount: number): number {
    return placeCount * this.holdUs + this.clock.monotonicUs() - this.sinceUs;
  }

  private record(us: number): void {
    const { samples } = this;
    if (samples.push(us) > SAMPLES_MAX) samples.shift();
    if (samples.length < 2) return;
    // One slow holder, or one outage, says little about the next holders.
    this.holdUs = (samples.reduce((sum, each) => sum + each) - Math.max(...samples)) / (samples.length - 1);
  }
}
