import { performance } from 'node:perf_hooks';
import type { Cancel, Clock, Timers } from './clock';

/** Date as of the start. A test that sets a fake date later would otherwise end the locks of the process. */
const RealDate = Date;

/** Multiple of the periods of all frequent tickers. */
const COMMON_PERIOD_MS = 60_000;
/**
 * Value of the monotonic clock at the start of the process. It follows the wall clock, so that the tickers of different processes fire
 * together. Their messages then share wake-ups and rounds to a majority. Nothing but the cost depends on this.
 * The first reading sets it, because the playground loads this module in a browser.
 */
let originMs: number | undefined;

/** Clock of the machine on which the process runs. */
export const systemClock: Clock = {
  monotonicUs: () => Math.floor(((originMs ??= performance.timeOrigin % COMMON_PERIOD_MS) + performance.now()) * 1_000),
  wallMs: () => RealDate.now(),
};

/** Maximum delay that `setTimeout` accepts, in milliseconds; about 24 days. A longer delay needs several timeouts. */
const LEG_MS_MAX = 2 ** 31 - 1;

/** Timers backed by Node's event loop. A delay of 0 uses `setImmediate`. */
export const systemTimers: Timers = {
  after(delayUs: number, run: () => void): Cancel {
    if (delayUs > 0) return afterDelay(delayUs, run, 'ref');
    const immediate = setImmediate(run);
    return () => clearImmediate(immediate);
  },
};

/** Timers that do not keep the process alive. */
export const backgroundTimers: Timers = { after: (delayUs, run) => afterDelay(delayUs, run, 'unref') };

function afterDelay(delayUs: number, run: () => void, hold: 'ref' | 'unref'): Cancel {
  const dueUs = systemClock.monotonicUs() + delayUs;
  let timeout: NodeJS.Timeout;
  const wait = (us: number): void => {
    // The event loop counts the whole milliseconds of `hrtime`. Without the part that has passed already, most timeouts would fire too
    // early and wake the process twice, and timers with the same deadline would fire apart.
    const passedUs = (process.hrtime()[1] % 1e6) / 1_000;
    timeout = setTimeout(check, Math.min(Math.ceil((passedUs + us) / 1_000), LEG_MS_MAX));
    if (hold === 'unref') timeout.unref();
  };
  const check = (): void => {
    const leftUs = dueUs - systemClock.monotonicUs();
    if (leftUs <= 0) run();
    else wait(leftUs);
  };
  wait(delayUs);
  return () => clearTimeout(timeout);
}
