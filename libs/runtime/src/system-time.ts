import { performance } from 'node:perf_hooks';
import type { Cancel, Clock, Timers } from './clock';

/** Clock of the machine on which the process runs. */
export const systemClock: Clock = {
  monotonicUs: () => Math.floor(performance.now() * 1_000),
  wallMs: () => Date.now(),
};

/** Maximum delay that `setTimeout` accepts, in milliseconds; about 24 days. A longer delay needs several timeouts. */
const LEG_MS_MAX = 2 ** 31 - 1;

/**
 * Timers backed by Node's event loop. A delay of 0 uses `setImmediate`. Other delays use `setTimeout`, which is re-armed until the full
 * delay has passed.
 */
export const systemTimers: Timers = {
  after(delayUs: number, run: () => void): Cancel {
    if (delayUs <= 0) {
      const immediate = setImmediate(run);
      return () => clearImmediate(immediate);
    }
    const dueUs = systemClock.monotonicUs() + delayUs;
    let timeout: NodeJS.Timeout;
    const wait = (us: number): void => {
      timeout = setTimeout(check, Math.min(Math.ceil(us / 1_000), LEG_MS_MAX));
    };
    // `setTimeout` may fire too early, because it counts from the start of the current event-loop turn.
    const check = (): void => {
      const leftUs = dueUs - systemClock.monotonicUs();
      if (leftUs <= 0) run();
      else wait(leftUs);
    };
    wait(delayUs);
    return () => clearTimeout(timeout);
  },
};
