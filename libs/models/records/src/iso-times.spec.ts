import * as fc from 'fast-check';
import { parseTime } from './iso-times';

const two = (max: number) => fc.nat(max).map((it) => String(it).padStart(2, '0'));

it('a day is parsed as Date parses it, unless the calendar lacks it', async () => {
  const aYear = fc
    .oneof(fc.nat(9_999), fc.constantFrom(0, 1_900, 2_000, 2_024))
    .map((it) => String(it).padStart(4, '0'));
  const property = fc.property(
    aYear,
    two(13),
    fc.oneof(two(33), fc.constantFrom('28', '29', '30', '31', '1x', '/1')),
    (year, month, day) => {
      const text = `${year}-${month}-${day}`;
      const isReal = (new Date(text).toJSON() as string | null)?.startsWith(text) === true;
      expect(parseTime(text)?.date.getTime()).toBe(isReal ? Date.parse(text) : undefined);
    },
  );
  await fc.assert(property, { numRuns: 3_000 });
});

it('a time is parsed as Date parses it', async () => {
  const aDate = fc.date({ min: new Date(-8e15), max: new Date(8e15), noInvalidDate: true });
  const aZone = fc.oneof(
    fc.constant('Z'),
    fc.tuple(fc.constantFrom('+', '-'), two(23), fc.constant(':'), two(59)).map((it) => it.join('')),
  );
  const property = fc.property(aDate, fc.constantFrom(8, 5, 3, 1), aZone, (date, dropped, zone) => {
    const text = date.toISOString().slice(0, -dropped) + zone;
    expect(parseTime(text)?.date.getTime()).toBe(Date.parse(text));
  });
  await fc.assert(property, { numRuns: 2_000 });
});
