import { setImmediate as settled } from 'node:timers/promises';
import type { UsageReport } from '@synod/accounts';
import { type Measurement, UsageMeter } from './usage-meter';

const REPORT: UsageReport = { lines: [], quotas: [], unusedIndexes: [], observedMs: 0, ownOnly: false, missing: [] };
let seconds: number;
let measure: jest.Mock<Promise<Measurement>, []>;
let meter: UsageMeter;

beforeEach(() => {
  seconds = 0;
  measure = jest.fn(() => Promise.resolve({ report: REPORT, atMs: 1_000 * seconds }));
  meter = new UsageMeter({ monotonicUs: () => seconds * 1e6 }, measure);
});

it('a page that asks every second causes one measurement a minute, and one for each press of the button', async () => {
  const times = new Set<number | undefined>();
  for (; seconds < 150; seconds++) {
    if (seconds === 70) meter.start();
    times.add(meter.read().latest?.atMs);
    await settled();
  }
  expect([...times]).toEqual([undefined, 0, 60_000, 70_000, 130_000]);
  expect(measure).toHaveBeenCalledTimes(4);
});

it('no measurement starts while another runs, and the one before stays visible', async () => {
  meter.start();
  await settled();
  measure.mockReturnValue(new Promise(() => undefined));
  for (; seconds < 200; seconds++) {
    meter.start();
    expect(meter.read()).toMatchObject({ latest: { atMs: 0 }, isMeasuring: true });
  }
  expect(measure).toHaveBeenCalledTimes(2);
});

it('a failure replaces the sizes, and the next measurement waits for a minute too', async () => {
  meter.start();
  await settled();
  measure.mockRejectedValue(new Error('refused'));
  meter.start();
  await settled();
  for (; seconds < 60; seconds++) expect(() => meter.read()).toThrow('refused');
  expect(meter.read()).toEqual({ latest: undefined, isMeasuring: true });
  expect(measure).toHaveBeenCalledTimes(3);
});
