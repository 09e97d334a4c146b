/** Function that cancels scheduled work. Does nothing if the work has already run or was already cancelled. */
export type Cancel = () => void;

/**
 * Interface to the clock of one node. Use only `monotonicUs` to measure time intervals. `wallMs` is for dates that people read, and for the
 * timestamp oracle.
 */
export interface Clock {
  /**
   * Returns monotonic time in microseconds, from an arbitrary origin. The clock may drift slightly; leases tolerate drift up to a
   * configured limit.
   */
  monotonicUs(): number;
  /** Returns the milliseconds since 1970-01-01 UTC. The value may jump forwards or backwards when the system clock is set. */
  wallMs(): number;
}

/** Interface to the timers of one node. They use the same time as the node's `Clock`. */
export interface Timers {
  /** Calls `run` once, after at least `delayUs` microseconds. The call always happens in a later turn of the event loop, even if `delayUs` is 0. */
  after(delayUs: number, run: () => void): Cancel;
}
