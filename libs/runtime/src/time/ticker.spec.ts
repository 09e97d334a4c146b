import { ManualTime } from '@synod/metadata/testing';
import { Ticker, type TickPeriods } from './ticker';

/** Returns a ticker that has work for the given number of ticks, and the times of its ticks. */
function aTicker(periods: TickPeriods, busyTicks = 0) {
  const time = new ManualTime();
  const ticks: number[] = [];
  const ticker = new Ticker({ clock: time, timers: time }, periods, () => ticks.push(time.monotonicUs()) <= busyTicks);
  return { time, ticks, ticker };
}

it('a ticker sleeps until it is woken, ticks on the multiples of its period while it has work, and sleeps again', async () => {
  const { time, ticks, ticker } = aTicker({ busyUs: 100 }, 2);
  await time.advance(1_030);
  ticker.wake();
  await time.advance(10_000);
  expect(ticks).toEqual([1_100, 1_200, 1_300]);
});

it('waking a ticker brings its idle tick forward, and never postpones a busy tick', async () => {
  const { time, ticks, ticker } = aTicker({ busyUs: 100, idleUs: 1_000, phaseUs: 10 });
  ticker.wake();
  await time.advance(1_500);
  for (let wakes = 0; wakes < 8; wakes++) {
    ticker.wake();
    await time.advance(10);
  }
  await time.advance(1_500);
  expect(ticks).toEqual([90, 1_000, 1_590, 2_000, 3_000]);
});

it.each([
  ['wake', [100, 200, 1_000]],
  ['stop', [100]],
] as const)('a call of %s within a tick overrides the result of the tick', async (call, expected) => {
  const time = new ManualTime();
  const ticks: number[] = [];
  const ticker: Ticker = new Ticker({ clock: time, timers: time }, { busyUs: 100, idleUs: 1_000 }, () => {
    if (ticks.push(time.monotonicUs()) > 1) return false;
    ticker[call]();
    return call === 'stop';
  });
  ticker.wake();
  await time.advance(1_500);
  expect(ticks).toEqual(expected);
});
