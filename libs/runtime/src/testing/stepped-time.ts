import type { Cancel, Clock, Timers } from '../time/clock';

/** Clock that a test sets, with an event loop that the test turns. Code under test uses processor time by raising `nowUs`. */
export class SteppedTime implements Clock, Timers {
  nowUs = 0;
  readonly ports = { clock: this, timers: this };
  private readonly timers = new Set<{ readonly dueUs: number; readonly run: () => void }>();

  monotonicUs(): number {
    return this.nowUs;
  }

  wallMs(): number {
    return 0;
  }

  after(delayUs: number, run: () => void): Cancel {
    const timer = { dueUs: this.nowUs + delayUs, run };
    this.timers.add(timer);
    return () => this.timers.delete(timer);
  }

  /** Runs the timers that are due, each with its promise jobs. Timers that they set wait for the next turn. */
  async turn(): Promise<void> {
    await new Promise(setImmediate);
    for (const timer of [...this.timers].filter(({ dueUs }) => dueUs <= this.nowUs)) {
      if (this.timers.delete(timer)) timer.run();
      await new Promise(setImmediate);
    }
  }

  /** Lets time pass, with a turn every 10 ms. */
  async pass(us: number): Promise<void> {
    for (const endUs = this.nowUs + us; this.nowUs < endUs; this.nowUs += 10_000) await this.turn();
  }
}
