import type { Clock } from '../time/clock';
import type { Task } from './task';

/** Ratio of the largest window to the smallest, and the number of bytes that must finish in time to widen a window by one. */
const RANGE = 8;
const GROWTH = 32;
/** Share of its time limit for which a write should run at most. It may also have waited at its sender, and for its start. */
const RUNNING_SHARE = 1 / 4;
/** Time for which any write may run. One hasty caller must not narrow the window of all others. */
const RUNNING_US_MIN = 250_000;

/**
 * Size of the running requests of a lane at which further ones wait. It bounds work that is done elsewhere, such as the apply of writes.
 *
 * A write that has started cannot be dropped. So the window must be right before a flood begins, or a slow node spends seconds on writes
 * whose callers have left. Each write under load shows how many bytes the node finishes in a given time, and the window follows that rate.
 * Source: Little, "A Proof for the Queuing Formula L = λW", 1961.
 */
export class LaneWindow {
  bytes: number;
  private runningBytes = 0;
  /** Writes with a time limit that have started under load. Other requests may be slow by design, as a poll for changes is. */
  private readonly timed = new Map<
    Task,
    { readonly atUs: number; readonly loadBytes: number; readonly targetUs: number }
  >();

  constructor(
    private readonly bytesMax: number,
    private readonly clock: Clock,
  ) {
    this.bytes = bytesMax;
  }

  get hasRoom(): boolean {
    return this.runningBytes < this.bytes;
  }

  start(task: Task): void {
    this.runningBytes += task.bytes;
    const { lane, timeoutUs = Infinity } = task;
    if (this.runningBytes < this.bytesMax / RANGE || lane !== 'write' || timeoutUs === Infinity) return;
    this.timed.set(task, {
      atUs: this.clock.monotonicUs(),
      loadBytes: this.runningBytes,
      targetUs: Math.max(RUNNING_US_MIN, RUNNING_SHARE * timeoutUs),
    });
  }

  /** Counts a request out. @param waitingCount number of requests that wait for their start */
  finish(task: Task, waitingCount: number): void {
    this.runningBytes -= task.bytes;
    // While others wait, a request that has outlasted its caller shows that too many run at once.
    const change =
      this.timedChange(task) ?? (waitingCount > 0 && task.isAbandoned() ? -task.bytes / 2 : task.bytes / GROWTH);
    this.bytes = Math.max(this.bytesMax / RANGE, Math.min(this.bytesMax, this.bytes + change));
  }

  /** Returns a write's share of the way to the size that would have finished in time; undefined if the write was not timed. */
  private timedChange(task: Task): number | undefined {
    const start = this.timed.size === 0 ? undefined : this.timed.get(task);
    if (start === undefined) return undefined;
    this.timed.delete(task);
    const { atUs, loadBytes, targetUs } = start;
    // A write that fails at once, as at a follower, must not open the whole window.
    const fittingBytes = Math.min(
      2 * this.bytes,
      (loadBytes * targetUs) / Math.max(1, this.clock.monotonicUs() - atUs),
    );
    // A lone write weighs little, because it may have waited for a lock or an election.
    return ((fittingBytes - this.bytes) * task.bytes) / Math.max(loadBytes, this.bytes);
  }
}
