import type { Clock } from '@synod/runtime';
import type { LogLimits } from '../options';

/** Longest time between two flushes, in flush periods. */
const PERIODS_MAX = 5;
/** Share of a log segment, or of the log in memory, from which a flush is due. */
const LOG_SHARE = 1 / 8;

/**
 * Skips periodic flushes of the store while the log grows slowly. The log already makes each write durable, and a flush only lets the node
 * truncate it. A flush costs four syncs and a later merge, however little it writes.
 */
export class LazyFlushes {
  private last = { atUs: -Infinity, loggedBytes: 0 };

  constructor(
    private readonly clock: Pick<Clock, 'monotonicUs'>,
    private readonly flushUs: number,
    private readonly limits: LogLimits,
  ) {}

  /**
   * Reports whether this period's flush may wait. Otherwise the caller must flush.
   * @param loggedBytes size of all records that the node has logged since its start
   * @param instanceCount number of applied instances that are not flushed
   */
  maySkip(loggedBytes: number, instanceCount: number): boolean {
    if (instanceCount === 0) return false;
    const { segmentBytes, tailBytes, tailInstances } = this.limits;
    const atUs = this.clock.monotonicUs();
    const isSmall = loggedBytes - this.last.loggedBytes < LOG_SHARE * Math.min(segmentBytes, tailBytes);
    if (isSmall && instanceCount < tailInstances && atUs - this.last.atUs < PERIODS_MAX * this.flushUs) return true;
    this.last = { atUs, loggedBytes };
    return false;
  }
}
