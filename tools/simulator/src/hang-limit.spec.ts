import { limitHang } from './hang-limit';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

it.each([0, 50_000])('a process hangs after its limit and the %d ms that it has waited since', (sinceMs) => {
  const hangs = jest.fn();
  let waitedMs = 7_000;
  limitHang(120_000, () => waitedMs, hangs);
  waitedMs += sinceMs;
  jest.advanceTimersByTime(120_000 + sinceMs - 1);
  expect(hangs).not.toHaveBeenCalled();
  jest.advanceTimersByTime(1);
  expect(hangs).toHaveBeenCalledTimes(1);
});
