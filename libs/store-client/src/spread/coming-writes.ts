import { gatheringUs, type Timers } from '@synod/runtime';

/** Longest wait of a group for other writers. It shrinks with the distance from the shards. */
const WAIT_US_MAX = 10_000;

/**
 * Knows the writers that are still reading their records. A read costs a fraction of a commit, so a group waits for them. Otherwise the
 * callers of a busy client fall into two halves, of which one reads while the other commits.
 */
export class ComingWrites {
  private readonly reads = new Set<Promise<unknown>>();

  constructor(
    private readonly timers: Timers,
    private readonly roundTripUs: () => number,
  ) {}

  add(read: Promise<unknown>): void {
    const forget = (): boolean => this.reads.delete(read);
    this.reads.add(read);
    read.then(forget, forget);
  }

  /** Waits until the present readers have made their writes. Each read is awaited once, so a stuck one delays only one group. */
  arrival(): Promise<void> | undefined {
    if (this.reads.size === 0) return undefined;
    return new Promise((resolve) => {
      const cancel = this.timers.after(gatheringUs(WAIT_US_MAX, this.roundTripUs()), resolve);
      void Promise.allSettled(this.reads).then(() => {
        cancel();
        this.timers.after(0, resolve);
      });
      this.reads.clear();
    });
  }
}
