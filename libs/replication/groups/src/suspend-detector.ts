import type { Clock } from '@synod/runtime';

/**
 * Shortest suspension that the detector reports, in milliseconds. Large enough that routine wall-clock adjustments are not mistaken for
 * suspensions.
 */
const SLACK_MS = 100;

/**
 * Detects a suspension of the machine. A suspension usually stops the monotonic clock, but not the wall clock. A large forward correction
 * of the wall clock is also reported as a suspension. A suspension that stops both clocks cannot be detected; see docs/guarantees.md.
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
