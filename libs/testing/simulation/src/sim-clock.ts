import type { Cancel, Clock, Timers } from '@synod/runtime';
import type { Owner } from './event-heap';
import type { VirtualTime } from './virtual-time';

/** Wall-clock time at the start of a simulation: 2026-01-01 UTC. */
const WORLD_EPOCH_MS = 1_767_225_600_000;

/** Errors of one machine's clocks, compared with true time. */
export interface ClockError {
  /** Initial offset of the wall clock from the true time. */
  readonly wallOffsetMs: number;
  /**
   * Drift of the monotonic clock and the timers, in parts per million; positive if they run fast. Leases assume an
   * upper bound for this drift.
   */
  readonly driftPpm: number;
  /** Drift of the wall clock, in parts per million. Synod assumes no upper bound for this drift. */
  readonly wallDriftPpm: number;
}

export const EXACT: ClockError = { wallOffsetMs: 0, driftPpm: 0, wallDriftPpm: 0 };

/** Clocks of one machine. They keep running across process restarts. */
export class SimClock implements Clock {
  /** Value of the monotonic clock at the start of the simulation. Each machine gets a random value. */
  private bootUs: number;
  private steppedMs = 0;
  private error = EXACT;
  /** Virtual time of the last `setError` call. */
  private sinceUs = 0;
  private passedUs = 0;

  constructor(
    private readonly time: VirtualTime,
    name: string,
  ) {
    this.bootUs = time.draws('clock', name).between(1, 1_000_000_000);
  }

  monotonicUs(): number {
    const elapsed = this.time.now - this.sinceUs;
    return this.bootUs + this.passedUs + elapsed + Math.floor((elapsed * this.error.driftPpm) / 1_000_000);
  }

  wallMs(): number {
    const trueUs = this.time.now + Math.floor((this.time.now * this.error.wallDriftPpm) / 1_000_000);
    return WORLD_EPOCH_MS + this.error.wallOffsetMs + this.steppedMs + Math.floor(trueUs / 1000);
  }

  /** Sets the drift and the offset of the clocks. Only the wall clock may jump. */
  setError(error: ClockError): void {
    this.passedUs = this.monotonicUs() - this.bootUs;
    this.sinceUs = this.time.now;
    this.error = error;
  }

  /** Steps the wall clock by the given milliseconds, as an administrator or NTP would. */
  stepWall(ms: number): void {
    this.steppedMs += ms;
  }

  /** Converts a duration measured on a node's monotonic clock to true simulation time, rounded up. */
  trueDelayUs(localUs: number): number {
    const { driftPpm } = this.error;
    return driftPpm === 0 ? localUs : Math.ceil((localUs * 1_000_000) / (1_000_000 + driftPpm)) + 1;
  }
}

/** Returns the timers of one process. They fire late, as in a real event loop. */
export function simTimers(time: VirtualTime, clock: SimClock, name: string, owner: Owner): Timers {
  const { latenessUsMax, turnUsMax } = time.shape.timers;
  const draws = time.draws('timers', name);
  // End of the current turn, in virtual time. All zero-delay timers of a turn run at its end, so they keep their order.
  let turnEndsUs = 0;
  return {
    after(delayUs: number, run: () => void): Cancel {
      if (delayUs > 0) {
        const lateUs = latenessUsMax === 0 ? 0 : draws.below(latenessUsMax + 1);
        return time.after(clock.trueDelayUs(Math.ceil(delayUs)) + lateUs, run, owner);
      }
      if (turnUsMax === 0) return time.after(0, run, owner);
      if (turnEndsUs <= time.now) turnEndsUs = time.now + draws.below(turnUsMax + 1);
      return time.after(turnEndsUs - time.now, run, owner);
    },
  };
}
