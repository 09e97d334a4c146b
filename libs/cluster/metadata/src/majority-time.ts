// Decides which time the clocks of the consensus members show together. Invariant `time-is-the-majoritys`: a minority of wrong clocks
// cannot move that time, because it lies between two right ones.
// Source: Marzullo & Owicki, "Maintaining the Time in a Distributed System", PODC 1983.

/** Largest difference between clocks that agree. It covers the travel of a heartbeat. */
export const AGREEMENT_MS = 1_000;

/** Wall clocks of the voters at one moment, as one member knows them. */
export interface Clocks {
  readonly voterCount: number;
  /** One reading for each voter whose clock is known, this member included. */
  readonly readingsMs: readonly number[];
  readonly ownMs: number;
}

/** Returns the time on which the clocks agree. Returns undefined if it depends on the voters whose clocks are not known. */
export function agreedMs(clocks: Clocks): number | undefined {
  const { readingsMs, ownMs } = clocks;
  // The own reading is the only one without a delay.
  const nearCount = readingsMs.filter((ms) => Math.abs(ms - ownMs) <= AGREEMENT_MS).length;
  if (nearCount >= majorityOf(clocks)) return ownMs;
  const { earliestMs, latestMs } = possibleTimes(clocks);
  return latestMs - earliestMs <= AGREEMENT_MS ? earliestMs : undefined;
}

/**
 * Returns the majority's time. Without an agreement, as when one of three members is down and the others differ, returns the possible
 * time that is nearest to `expectedMs`.
 * @param expectedMs latest result, plus the time since then on the monotonic clock
 */
export function majorityMs(clocks: Clocks, expectedMs: number): number {
  const { earliestMs, latestMs } = possibleTimes(clocks);
  return agreedMs(clocks) ?? Math.min(Math.max(expectedMs, earliestMs), latestMs);
}

export function majorityOf({ voterCount }: Pick<Clocks, 'voterCount'>): number {
  return (voterCount >> 1) + 1;
}

/** Returns the highest time that a majority has reached, and the lowest that a majority has not passed. */
function possibleTimes(clocks: Clocks): { readonly earliestMs: number; readonly latestMs: number } {
  const sorted = clocks.readingsMs.toSorted((a, b) => a - b);
  const majority = majorityOf(clocks);
  return { earliestMs: sorted.at(-majority) ?? -Infinity, latestMs: sorted[majority - 1] ?? Infinity };
}
