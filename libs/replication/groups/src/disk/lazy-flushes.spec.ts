import { DEFAULT_LOG_LIMITS } from '../options';
import { LazyFlushes } from './lazy-flushes';

/** Returns the periods, out of twelve, that end with a flush. */
function flushedPeriods(bytesPerPeriod: number, instanceCount: number): number[] {
  let period = 0;
  const flushes = new LazyFlushes({ monotonicUs: () => period }, 1, DEFAULT_LOG_LIMITS);
  const flushed: number[] = [];
  for (; period < 12; period++) if (!flushes.maySkip(period * bytesPerPeriod, instanceCount)) flushed.push(period);
  return flushed;
}

describe('lazy flushes', () => {
  it('a trickle of writes is flushed in every fifth period', () => {
    expect(flushedPeriods(100, 1)).toEqual([0, 5, 10]);
  });

  it('a growing log is flushed after an eighth of a segment', () => {
    expect(flushedPeriods(1 << 20, 1)).toEqual([0, 2, 4, 6, 8, 10]);
  });

  it('no flush waits once the log in memory has reached its limit', () => {
    expect(flushedPeriods(100, DEFAULT_LOG_LIMITS.tailInstances)).toHaveLength(12);
  });

  it('no flush waits without new entries, because snapshots write beside the log', () => {
    expect(flushedPeriods(0, 0)).toHaveLength(12);
  });
});
