import type { Clock } from './clock';

/**
 * Returns a function that gives the microseconds since now, too many rather than too few. It consults the wall clock too, because the
 * monotonic clock stands still while a machine sleeps.
 */
export function stopwatch(clock: Clock): () => number {
  const [startUs, startMs] = [clock.monotonicUs(), clock.wallMs()];
  return () => Math.max(clock.monotonicUs() - startUs, (clock.wallMs() - startMs) * 1_000);
}
