/**
 * Maximum delay that the rate limiter makes up for, in milliseconds. Timers often fire late, so the limiter starts the next calls sooner.
 * Otherwise it could not reach high rates.
 */
const CATCH_UP_MS = 10;

/** Rate limiter that spaces calls evenly in time. Even the first call waits, so that the rate also holds across consecutive tasks. */
export class Pacer {
  private readonly intervalMs: number;
  private nextMs: number;

  constructor(callsPerSecond: number, nowMs: number) {
    this.intervalMs = 1_000 / callsPerSecond;
    this.nextMs = nowMs + this.intervalMs;
  }

  /** Acquires a permit for one call. Returns 0 on success, or otherwise the time to wait, in milliseconds. */
  acquire(nowMs: number): number {
    if (nowMs < this.nextMs) return this.nextMs - nowMs;
    this.nextMs = Math.max(this.nextMs, nowMs - CATCH_UP_MS) + this.intervalMs;
    return 0;
  }
}
