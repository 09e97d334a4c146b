import * as fc from 'fast-check';
import { compare } from './compare';
import { Decimal } from './decimal';
import { asJson } from './encoding';
import { dayAt, daysOf, instantAt, localTimeAt, nanosOf, timeKindOf, timeOfDayAt, timeText } from './times';

const NANOS_MAX = 8_600_000_000_000_000_000_000n;
const someNanos = fc.oneof(
  fc.bigInt({ min: -NANOS_MAX, max: NANOS_MAX }),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n }),
);

it('days, local times and times of day are those that Temporal computes', async () => {
  const property = fc.property(someNanos, (nanos) => {
    const inUtc = instantAt(nanos).toZonedDateTimeISO('UTC');
    const local = localTimeAt(nanos);
    expect([local, nanosOf(local)]).toEqual([inUtc.toPlainDateTime(), nanos]);
    expect(dayAt(daysOf(local.toPlainDate()))).toEqual(inUtc.toPlainDate());
    expect(timeOfDayAt(nanosOf(inUtc.toPlainTime()))).toEqual(inUtc.toPlainTime());
  });
  await fc.assert(property, { numRuns: 2_000 });
});

it('tests tell two days apart', () => {
  expect({ day: dayAt(1) }).not.toEqual({ day: dayAt(2) });
});

it('only an instant ends in Z, and a text has the digits that the time needs', () => {
  const times = [instantAt(0n), instantAt(-1_000n), localTimeAt(1n), dayAt(31), timeOfDayAt(3_600_500_000_000n)];
  expect(times.map(timeText)).toEqual([
    '1970-01-01T00:00:00.000Z',
    '1969-12-31T23:59:59.999999Z',
    '1970-01-01T00:00:00.000000001',
    '1970-02-01',
    '01:00:00.5',
  ]);
});

it('an infinite day, a day of another calendar and 24:00 are refused', () => {
  expect(() => dayAt(2 ** 31 - 1)).toThrow('infinite');
  expect(() => timeOfDayAt(86_400_000_000_000n)).toThrow('24:00');
  expect(timeKindOf(dayAt(0).withCalendar('hebrew'))).toBeUndefined();
});

it('compare orders all forms of a number or an instant, and refuses values of two kinds', () => {
  expect(compare(Decimal.from('0.10'), 0.1)).toBe(0);
  expect(compare(2n, Decimal.from('1.5'))).toBe(1);
  expect(compare(Decimal.from('1.5'), Infinity)).toBe(-1);
  expect(compare(new Date(1), instantAt(1_000_001n))).toBeLessThan(0);
  expect(() => compare(dayAt(0), '1970-01-01' as never)).toThrow("not the day 1970-01-01 and '1970-01-01'");
  expect(() => compare(instantAt(0n), localTimeAt(0n) as never)).toThrow('two times of one kind');
});

it('JSON for a file has the same texts, at any depth', () => {
  const row = { at: [instantAt(0n)], local: localTimeAt(0n), price: Decimal.from('1.10'), id: 1n };
  expect(asJson(row)).toBe('{"at":["1970-01-01T00:00:00.000Z"],"local":"1970-01-01T00:00:00.000","price":1.10,"id":1}');
});
