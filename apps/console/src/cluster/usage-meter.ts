import type { UsageReport } from '@synod/accounts';
import type { Clock } from '@synod/runtime';

/** Pause from the end of a measurement until the next one that nobody has asked for. */
const PAUSE_US = 60_000_000;

export interface Measurement {
  readonly report: UsageReport;
  readonly atMs: number;
}

/**
 * Latest measurement of sizes for one session. A measurement costs the nodes seconds of processor time, so at most one runs at a time,
 * however many tabs ask, and none while nobody asks. It may outlast a call of the page, so no method waits for it.
 */
export class UsageMeter {
  private latest: Measurement | { readonly error: unknown } | undefined;
  private endedUs = -Infinity;
  private isMeasuring = false;

  constructor(
    private readonly clock: Pick<Clock, 'monotonicUs'>,
    private readonly measure: () => Promise<Measurement>,
  ) {}

  /** Starts a measurement, unless one is running. */
  start(): void {
    if (this.isMeasuring) return;
    this.isMeasuring = true;
    void this.measure()
      .catch((error: unknown) => ({ error }))
      .then((outcome) => {
        [this.latest, this.endedUs, this.isMeasuring] = [outcome, this.clock.monotonicUs(), false];
      });
  }

  /**
   * Returns the latest measurement, and starts another if the pause is over.
   * @throws the error of the latest measurement, until another one starts
   */
  read(): { latest: Measurement | undefined; isMeasuring: boolean } {
    if (this.clock.monotonicUs() >= this.endedUs + PAUSE_US) this.start();
    const { latest, isMeasuring } = this;
    if (latest === undefined || 'report' in latest) return { latest, isMeasuring };
    if (!isMeasuring) throw latest.error;
    return { latest: undefined, isMeasuring };
  }
}
