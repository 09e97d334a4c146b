import type { Clock, Log, Random, Timers, Tracer } from '@synod/runtime';

/** System services, such as the clock and the log, that all parts of the master share. */
export interface Ports {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  readonly tracer?: Tracer | undefined;
  /** Called after an unexpected error. Must end the process. */
  readonly fault: (error: unknown) => void;
}
