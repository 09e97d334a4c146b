import type { Clock } from './clock';

/** Length of a limit as a multiple of the longest recent delay. Also the most by which one delay multiplies the limit. */
const MARGIN = 2;
/** Longest limit as a multiple of the usual one, unless the owner names another. */
const FACTOR_MAX = 4;
/** Length of the periods in which delays are remembered. A delay counts in its own period and in the next. */
const PERIOD_US = 15_000_000;

/**
 * Time limit after which a node counts as dead. With a fixed limit, a slow node is taken for dead again and again, and each false alarm
 * adds work. So the limit is twice the longest delay that a living node has shown in the last 15 to 30 s, and at least the usual one.
 *
 * One delay at most doubles the limit, so a single pause slows the next failover only a little. Safety must never depend on the limit.
 * Source: Chandra & Toueg, "Unreliable Failure Detectors for Reliable Distributed Systems", 1996 (the eventually perfect detector).
 * Differs from the paper: the limit is bounded, grows after a near miss too, and shrinks again.
 */
export class Patience {
  /** Limits that the delays of one period and of the period before have earned; undefined while the limit is the usual one. */
  private earned: { readonly startUs: number; latestUs: number; readonly earlierUs: number } | undefined;
  /** Time at which the node was given up, if it has been silent since. */
  private alarmAtUs: number | undefined;

  constructor(
    private readonly clock: Pick<Clock, 'monotonicUs'>,
    private readonly usualUs: number,
    private readonly maxUs: number = FACTOR_MAX * usualUs,
  ) {}

  /** Present limit in microseconds. */
  get us(): number {
    this.forgetOldDelays();
    return this.earned === undefined ? this.usualUs : Math.max(this.earned.latestUs, this.earned.earlierUs);
  }

  /** Time by which the present limit exceeds the usual one. */
  get extraUs(): number {
    return this.us - this.usualUs;
  }

  /** Records that the node has shown itself alive after a delay. A delay far beyond the longest limit was an outage, and does not count. */
  recordDelay(delayUs: number): void {
    if (MARGIN * delayUs <= this.usualUs || delayUs > MARGIN * this.maxUs) return;
    const limitUs = Math.min(this.maxUs, MARGIN * Math.min(delayUs, this.us));
    this.earned ??= { startUs: this.clock.monotonicUs(), latestUs: 0, earlierUs: 0 };
    this.earned.latestUs = Math.max(this.earned.latestUs, limitUs);
  }

  /** Records that the owner has given the node up, and so will not see the late answer. `recordLife` can still prove the alarm false. */
  recordAlarm(): void {
    this.alarmAtUs ??= this.clock.monotonicUs();
  }

  /** Records any message from the node. Soon after an alarm, it doubles the limit. */
  recordLife(): void {
    if (this.alarmAtUs === undefined) return;
    if (this.clock.monotonicUs() - this.alarmAtUs < PERIOD_US) this.recordDelay(this.us);
    this.alarmAtUs = undefined;
  }

  /** Records that the node's process has ended, so that the latest alarm was right. */
  recordExit(): void {
    this.alarmAtUs = undefined;
  }

  private forgetOldDelays(): void {
    while (this.earned !== undefined && this.clock.monotonicUs() >= this.earned.startUs + PERIOD_US) {
      const { startUs, latestUs } = this.earned;
      this.earned = latestUs === 0 ? undefined : { startUs: startUs + PERIOD_US, latestUs: 0, earlierUs: latestUs };
    }
  }
}
