import { comesEarly, type Present } from './future-times';

const HOUR_MS = 3_600_000;

function earlyHours(present: Present): number[] {
  return [-1, 0, 1, 2, 3, 4, 5].filter((hours) => comesEarly(hours * HOUR_MS, present));
}

it('no time is early while the clocks are right, or after an election', () => {
  for (const timeMs of [-1, 0, 1, 2_000, 4_000, HOUR_MS])
    for (const clusterMs of [0, 4_000])
      expect(comesEarly(timeMs, { clusterMs, majorityMs: 0, callerMs: 0 })).toBe(false);
});

it('a time is early if the cluster has passed it, but a clock has not', () => {
  expect(earlyHours({ clusterMs: 2 * HOUR_MS, majorityMs: 2 * HOUR_MS, callerMs: 0 })).toEqual([1, 2]);
  expect(earlyHours({ clusterMs: HOUR_MS, majorityMs: 0, callerMs: HOUR_MS })).toEqual([1]);
});

it('a time is early until the clocks have caught up with the cluster', () => {
  expect(earlyHours({ clusterMs: 2 * HOUR_MS, majorityMs: 0, callerMs: 0 })).toEqual([1, 2, 3]);
});

it('a caller whose clock is ahead is refused nothing', () => {
  expect(earlyHours({ clusterMs: 0, majorityMs: 0, callerMs: 3 * HOUR_MS })).toEqual([]);
});
