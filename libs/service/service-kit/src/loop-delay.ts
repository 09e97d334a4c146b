import { performance } from 'node:perf_hooks';
import { backgroundTimers, systemClock, Ticker, type Timers } from '@synod/runtime';

/** Periods between two samples. A stall seems shorter than it was, by up to one period. */
const PERIODS = { busyUs: 50_000, idleUs: 1_000_000 };
/** Share of its time that the event loop must work to count as busy. */
const BUSY_SHARE = 0.1;

/**
 * Measures how late timers fire. Node's `monitorEventLoopDelay` does the same at a fixed rate, which wakes an idle process more often than
 * all of its other timers together.
 */
export class LoopDelay {
  private readonly listeners: ((delayUs: number) => void)[] = [];
  private utilization = performance.eventLoopUtilization();
  private readonly ticker: Ticker;

  /** Starts to take samples. The caller must call `stop`. */
  constructor() {
    const timers: Timers = {
      after: (delayUs, run) => {
        const dueUs = systemClock.monotonicUs() + delayUs;
        return backgroundTimers.after(delayUs, () => {
          const lateUs = systemClock.monotonicUs() - dueUs;
          for (const listener of this.listeners) listener(lateUs);
          run();
        });
      },
    };
    this.ticker = new Ticker({ clock: systemClock, timers }, PERIODS, () => this.wasBusy());
    this.ticker.wake();
  }

  /** Passes each further sample to `listener`, in microseconds. */
  onSample(listener: (delayUs: number) => void): void {
    this.listeners.push(listener);
  }

  stop(): void {
    this.ticker.stop();
  }

  private wasBusy(): boolean {
    const before = this.utilization;
    this.utilization = performance.eventLoopUtilization();
    return performance.eventLoopUtilization(this.utilization, before).utilization >= BUSY_SHARE;
  }
}
