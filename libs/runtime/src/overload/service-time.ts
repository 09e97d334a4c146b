import type { Call } from '../call';
import { SynodError } from '../errors';

/** Multiple of the usual time that a call must have left. */
const MARGIN = 3;
/** Weight of a new sample in the average. */
const GAIN = 1 / 8;
/** Largest sample, as a multiple of the average. One outage says little about the calls after it. */
const OUTLIER = 8;

/**
 * Time that the calls of a queue have recently taken once they left it. In a queue that only grows, the oldest call is always about to
 * expire. Serving that call first would waste all work, so the queue refuses the calls that can no longer finish.
 */
export class ServiceTime {
  private averageUs = 10_000;

  record(us: number): void {
    this.averageUs += GAIN * (Math.min(Math.max(1, us), OUTLIER * this.averageUs) - this.averageUs);
  }

  /** Reports whether a call has waited for half of its time limit, and the rest will probably not suffice. */
  isTooLate({ deadlineUs, timeoutUs }: Call, nowUs: number): boolean {
    return deadlineUs - nowUs < Math.min(timeoutUs / 2, MARGIN * this.averageUs);
  }
}

/** Returns the error of a call that a queue has refused by the rule of `ServiceTime`. */
export function waitedTooLong({ timeoutUs }: Call): SynodError {
  const limit = `${Math.round(timeoutUs / 1_000)} ms`;
  return new SynodError(
    'overloaded',
    `earlier calls of this client took most of the time limit of ${limit}; the call had no effect, start fewer at once`,
  );
}
