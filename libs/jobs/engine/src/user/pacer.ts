/**
 * Maximum delay that later calls may make up for by starting sooner. Without this allowance, timers that fire late would make high rates
 * unreachable.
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

  /** Returns 0 and counts a call if the call may start now. Otherwise returns the time to wait. */
  acquire(nowMs: number): number {
    if (nowMs < this.nextMs) return this.nextMs - nowMs;
    this.nextMs = Math.max(this.nextMs, nowMs - CATCH_UP_MS) + this.intervalMs;
    return 0;
  }
}
