import * as fc from 'fast-check';
import { dates, timestamp, timestamps } from './times';

it('the kernel formats a timestamp as bigints and Date do', async () => {
  const units = fc.oneof(...[20n, 42n, 48n, 58n, 63n].map((bits) => fc.bigInt(-(2n ** bits), 2n ** bits - 1n)));
  const many = fc.array(units, { maxLength: 150, size: 'max' });
  await fc.assert(
    fc.property(many, fc.constantFrom(3, 6, 9), fc.constantFrom('Z', ''), (all, digits, zone) => {
      expect(timestamps(new BigInt64Array(all), digits, zone)).toEqual(all.map((it) => timestamp(it, digits, zone)));
    }),
  );
});

it('days around leap years and the ends of four-digit years are those of Date', () => {
  const years = ['0000', '1900', '1970', '2000', '2024', '2100', '9999'];
  const days = years.flatMap((year) =>
    Array.from({ length: 400 }, (_, at) => Date.parse(`${year}-01-01`) / 864e5 + at - 9),
  );
  expect(dates(new Int32Array(days))).toEqual(days.map((day) => new Date(day * 864e5).toISOString().split('T')[0]));
});
