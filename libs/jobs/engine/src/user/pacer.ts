/** Maximum lag that later calls may recover by starting sooner. Without this allowance, late timers would prevent high rates. */
const CATCH_UP_MS = 10;

/** Spaces calls evenly in time. The first call waits too, so that consecutive tasks do not exceed the rate together. */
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
