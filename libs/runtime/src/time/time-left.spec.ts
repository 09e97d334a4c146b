import { TimeLeft } from './time-left';

/** Returns the estimate after each report, which is a pair of the second and the finished units. */
function estimates(total: number, reports: [number, number][]) {
  let nowUs = 0;
  const timeLeft = new TimeLeft({ monotonicUs: () => nowUs });
  return reports.map(([second, done]) => {
    nowUs = second * 1_000_000;
    return timeLeft.remainingMs(done, total);
  });
}

it('the time left is unknown until the work advances, and then follows its average speed', () => {
  expect(
    estimates(100, [
      [0, 0],
      [1, 0],
      [2, 20],
      [10, 50],
    ]),
  ).toEqual([undefined, undefined, 8_000, 10_000]);
});

it('work from before the first report does not count as speed', () => {
  expect(
    estimates(100, [
      [5, 80],
      [6, 81],
    ]),
  ).toEqual([undefined, 19_000]);
});

it('work beyond an estimated total has no time left', () => {
  expect(
    estimates(100, [
      [0, 100],
      [1, 120],
    ]),
  ).toEqual([0, 0]);
});

it('work that begins again gets a new estimate', () => {
  expect(
    estimates(100, [
      [0, 50],
      [60, 0],
      [61, 10],
    ]),
  ).toEqual([undefined, undefined, 9_000]);
});

it('a second phase that also begins at zero gets a new estimate', () => {
  expect(
    estimates(100, [
      [0, 0],
      [60, 100],
      [60, 0],
      [61, 10],
    ]),
  ).toEqual([undefined, 0, undefined, 9_000]);
});
