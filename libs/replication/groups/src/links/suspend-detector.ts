import type { Clock } from '@synod/runtime';

/** Threshold for reporting a process suspension, in milliseconds. It is high enough to ignore routine wall-clock adjustments. */
const SLACK_MS = 100;

/**
 * Detects machine suspension by checking whether the wall clock has jumped ahead of the monotonic clock. A large wall-clock correction can
 * cause a false positive. A suspension that stops both clocks goes undetected; see docs/reference/guarantees.md.
 */
export class SuspendDetector {
  private last: { readonly monotonicUs: number; readonly wallMs: number } | undefined;

  constructor(private readonly clock: Clock) {}

  /** Reports whether the machine may have been suspended since the last call. */
  hasSuspended(): boolean {
    const { last } = this;
    const now = (this.last = { monotonicUs: this.clock.monotonicUs(), wallMs: this.clock.wallMs() });
    if (last === undefined) return false;
    return now.wallMs - last.wallMs - (now.monotonicUs - last.monotonicUs) / 1_000 > SLACK_MS;
  }
}
