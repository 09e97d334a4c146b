import type { ExecutorReport } from './orders';

/** Time between two progress reports. A pulse may ask for them more often. */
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

  private reportedBeat: number;

  /** @param pulse counter that another thread raises when it wants a report. Without a pulse, each step reads the clock. */
  constructor(
    private readonly send: (report: ExecutorReport) => void,
    private readonly pulse?: Int32Array,
  ) {
    this.reportedBeat = pulse?.[0] ?? 0;
  }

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
    if (this.isDue() && !this.silent) this.sendReport();
  }

  private isDue(): boolean {
    if (this.pulse !== undefined) return this.pulse[0] !== this.reportedBeat;
    // The wall clock is cheaper than the monotonic clock, but may jump backwards.
    return Math.abs(Date.now() - this.reportedMs) >= PROGRESS_MS;
  }

  private sendReport(): void {
    const { position, total } = this;
    this.reportedMs = Date.now();
    this.reportedBeat = this.pulse?.[0] ?? 0;
    this.send({ kind: 'progress', records: this.steps, done: total > 0 ? Math.min(1, position / total) : 0 });
  }
}
