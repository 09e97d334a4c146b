import type { ExecutorReport } from './orders';

/** Minimum time between two progress reports. */
export const PROGRESS_MS = 200;

/**
 * Reports the progress of an attempt. Reports are triggered by finished work, not by a timer, because they must prove that user code is not
 * stuck.
 */
export class Progress {
  /** Estimated total amount of work, in the unit of the reported positions; 0 if unknown. */
  total = 0;
  private position = 0;
  private steps = 0;
  private silent = false;
  private reportedMs = Date.now();

  constructor(private readonly send: (report: ExecutorReport) => void) {}

  /**
   * Waits for a call to the store, and keeps sending progress reports meanwhile. Otherwise a slow store would look like hanging user code.
   */
  async during<T>(call: Promise<T>): Promise<T> {
    const timer = setInterval(() => this.report(), PROGRESS_MS);
    try {
      return await call;
    } finally {
      clearInterval(timer);
    }
  }

  /** Runs `work` with progress reports suppressed. */
  silently(work: () => void): void {
    const { silent } = this;
    this.silent = true;
    try {
      work();
    } finally {
      this.silent = silent;
    }
  }

  /**
   * Records one step of work, and sends a progress report if one is due.
   * @param position amount of finished work, in the unit of `total`
   */
  report(position = this.position): void {
    this.position = position;
    this.steps++;
    // The wall clock is cheaper than the monotonic clock, but may jump backwards.
    const nowMs = Date.now();
    if (Math.abs(nowMs - this.reportedMs) < PROGRESS_MS || this.silent) return;
    this.reportedMs = nowMs;
    this.send({ kind: 'progress', records: this.steps, done: this.total > 0 ? Math.min(1, position / this.total) : 0 });
  }
}
