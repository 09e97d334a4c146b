import * as fc from 'fast-check';
import { agreedMs, AGREEMENT_MS, type Clocks, majorityMs } from './majority-time';

const HOUR_MS = 3_600_000;

/** Returns the clocks of some voters. The first reading is the own one. */
function clocksOf(voterCount: number, ...readingsMs: [number, ...number[]]): Clocks {
  return { voterCount, readingsMs, ownMs: readingsMs[0] };
}

it.each<[string, Clocks, number | undefined]>([
  ['a single member', clocksOf(1, 7), 7],
  ['the own clock, where others are a little off', clocksOf(3, 0, 400, 900), 0],
  ['the own clock, where one other is wrong', clocksOf(3, 0, -5, HOUR_MS), 0],
  ['the others, where the own clock is ahead', clocksOf(3, HOUR_MS, 0, 5), 5],
  ['the others, where the own clock is behind', clocksOf(3, -HOUR_MS, 0, 5), 0],
  ['the middle of three that all differ', clocksOf(3, 0, HOUR_MS, 2 * HOUR_MS), HOUR_MS],
  ['three of five, against two that are wrong alike', clocksOf(5, HOUR_MS, HOUR_MS, 0, 0, 0), 0],
  ['two that agree, where the third is down', clocksOf(3, 0, 5), 0],
  ['nothing, where one is down and two differ', clocksOf(3, 0, HOUR_MS), undefined],
  ['nothing, where four are split evenly', clocksOf(4, 0, 0, HOUR_MS, HOUR_MS), undefined],
  ['nothing, where a member is alone', clocksOf(3, 0), undefined],
])('the agreed time is %s', (_, clocks, expected) => {
  expect(agreedMs(clocks)).toBe(expected);
});

it('without an agreement, the time goes on between the clocks that differ', () => {
  const clocks = clocksOf(3, HOUR_MS, -HOUR_MS);
  expect([0, 2 * HOUR_MS, -2 * HOUR_MS].map((ms) => majorityMs(clocks, ms))).toEqual([0, HOUR_MS, -HOUR_MS]);
  expect(majorityMs(clocksOf(3, HOUR_MS), 7)).toBe(7);
});

it('a minority of wrong clocks cannot move the time, whichever members are down', async () => {
  const voter = fc.record({ errorMs: fc.integer(), isHeard: fc.boolean(), rank: fc.nat() });
  await fc.assert(
    fc.property(fc.array(voter, { minLength: 1, maxLength: 7 }), (voters) => {
      const all = voters
        .map((each, at) => ({ ...each, ms: 2 * (at + 1) < voters.length ? each.errorMs : each.errorMs % 100 }))
        .sort((a, b) => a.rank - b.rank);
      const readingsMs = all.filter(({ isHeard }, at) => isHeard || at === 0).map(({ ms }) => ms);
      const clocks = { voterCount: all.length, readingsMs, ownMs: readingsMs[0] as number };
      expect(Math.abs(majorityMs(clocks, 0))).toBeLessThan(AGREEMENT_MS + 100);
    }),
  );
});
