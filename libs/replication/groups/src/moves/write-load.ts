import type { Clock } from '@synod/runtime';

/** Number of applied log entries per second from which a node counts as fully busy. */
const BUSY_ENTRIES = 200;
const WINDOW_US = 1_000_000;
/**
 * Ratio of a pause to the step of work before it, on a busy node. A step causes as much work on up to three other nodes, and several
 * nodes send at a time.
 */
const PAUSE_RATIO = 8;
/** Longest pause. A step may seem very long because the process was suspended. */
const PAUSE_US_MAX = 10_000_000;

/** Measures how busy the clients keep a node, so that moves yield to them. On an idle node, a move never pauses. */
export class WriteLoad {
  private entries = 0;
  private sinceUs: number;
  /** Load in the last window, from 0 to 1. */
  private load = 0;
  /** End of the pause that all moves of the node owe together. */
  private pausedUntilUs = 0;

  constructor(private readonly clock: Clock) {
    this.sinceUs = clock.monotonicUs();
  }

  applied(entryCount: number): void {
    this.entries += entryCount;
  }

  /** Ends the window if it is long enough. The host calls this at each flush. */
  measure(): void {
    const elapsedUs = this.clock.monotonicUs() - this.sinceUs;
    if (elapsedUs < WINDOW_US) return;
    // The square keeps the few entries of the moves themselves from slowing them.
    this.load = Math.min(1, (this.entries * 1e6) / elapsedUs / BUSY_ENTRIES) ** 2;
    this.entries = 0;
    this.sinceUs += elapsedUs;
  }

  /** Returns the pause that a move owes after a step of work. It includes what the node's other moves still owe. */
  pauseUs(workUs: number): number {
    this.measure();
    const nowUs = this.clock.monotonicUs();
    const owedUs = Math.max(0, this.pausedUntilUs - nowUs) + Math.floor(PAUSE_RATIO * this.load * workUs);
    this.pausedUntilUs = nowUs + Math.min(owedUs, PAUSE_US_MAX);
    return this.pausedUntilUs - nowUs;
  }
}
