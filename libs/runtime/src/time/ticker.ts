import type { Cancel, Clock, Timers } from './clock';

/** Periods of a ticker, in microseconds. */
export interface TickPeriods {
  readonly busyUs: number;
  /** Period without work. If absent, a ticker without work sleeps until `wake` is called. */
  readonly idleUs?: number;
  /** Shift of the busy ticks, for work that different processes should not begin at the same moment. Default: 0. */
  readonly phaseUs?: number;
}

/** Returns the time until the next multiple of a period on the monotonic clock, in microseconds. The result is never 0. */
export function untilNextTick(clock: Clock, periodUs: number, phaseUs = 0): number {
  return periodUs - ((clock.monotonicUs() + phaseUs) % periodUs);
}

/**
 * Calls a function periodically while there is work, and seldom or never while there is none.
 *
 * Ticks fall on the multiples of their period on the monotonic clock, so that the tickers of a process share their wake-ups. The first
 * tick after `wake` may therefore come at once. Ticks that a paused process has missed are skipped.
 */
export class Ticker {
  private state: 'idle' | 'busy' | 'stopped' = 'idle';
  private cancel: Cancel | undefined;

  /**
   * Creates a ticker that sleeps until the first call of `wake`.
   * @param tick returns whether work remains
   */
  constructor(
    private readonly time: { readonly clock: Clock; readonly timers: Timers },
    private readonly periods: TickPeriods,
    private readonly tick: () => boolean,
  ) {}

  /** Reports that there is work: the next tick comes within the busy period. Cheap enough to be called for every request. */
  wake(): void {
    if (this.state !== 'idle') return;
    this.state = 'busy';
    this.tickLater(this.periods.busyUs, this.periods.phaseUs);
  }

  /** Stops the ticker for good. */
  stop(): void {
    this.state = 'stopped';
    this.cancel?.();
  }

  private tickLater(periodUs: number, phaseUs?: number): void {
    const { clock, timers } = this.time;
    this.cancel?.();
    this.cancel = timers.after(untilNextTick(clock, periodUs, phaseUs), () => this.run());
  }

  private run(): void {
    this.state = 'idle';
    this.cancel = undefined;
    if (this.tick()) this.wake();
    else this.rest();
  }

  private rest(): void {
    // The tick itself may have called `wake` or `stop`.
    if (this.state === 'idle' && this.periods.idleUs !== undefined) this.tickLater(this.periods.idleUs);
  }
}
