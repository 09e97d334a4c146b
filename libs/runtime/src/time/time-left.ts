import type { Clock } from './clock';

interface Report {
  readonly atUs: number;
  readonly done: number;
}

/** Estimates the time that long work still needs, from its average speed since the first report. */
export class TimeLeft {
  private first: Report | undefined;
  private lastDone = 0;

  constructor(private readonly clock: Pick<Clock, 'monotonicUs'>) {}

  /**
   * Returns whole milliseconds, or undefined until the work has advanced between two reports. Work that was done before the first report
   * does not count as speed, so resumed work gets a true estimate.
   * @param done finished units; a number below that of the previous report begins a new estimate
   * @param total all units, or an estimate that `done` may exceed
   */
  remainingMs(done: number, total: number): number | undefined {
    const atUs = this.clock.monotonicUs();
    if (this.first === undefined || done < this.lastDone) this.first = { atUs, done };
    this.lastDone = done;
    if (done >= total) return 0;
    if (done === this.first.done) return undefined;
    const unitUs = (atUs - this.first.atUs) / (done - this.first.done);
    return Math.round((unitUs * (total - done)) / 1_000);
  }
}
