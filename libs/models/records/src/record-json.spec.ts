import * as fc from 'fast-check';
import { parseRecord, parseStored, parseWholeRecord, stringifyRecord } from './record-json';

it('a record comes back as it went in, also with fields that look like tags', async () => {
  const bytes = fc.uint8Array();
  const records = fc.object({
    key: fc.constantFrom('a', '', '"', '$date', '$$date', '$bytes', '$other', '__proto__', 'toJSON'),
    values: [
      fc.string({ unit: 'binary' }),
      fc.constantFrom(null, true, -0, '\ud800', 2 ** 60),
      fc.double({ noNaN: true, noDefaultInfinity: true }),
      fc.bigInt(),
      fc.date({ noInvalidDate: true }),
      bytes,
      bytes.map((each) => Buffer.from(each)),
    ],
  });
  const property = fc.property(records, (record) => {
    const text = Buffer.from(stringifyRecord(record)).toString();
    expect([parseStored(text), parseRecord(text)]).toEqual([record, record]);
  });
  await fc.assert(property, { numRuns: 300 });
});

it('a value that would come back changed is refused with its path', () => {
  for (const value of [
    NaN,
    undefined,
    new Set(),
    /a/,
    new Date(NaN),
    new Int8Array(1),
    () => 1,
    Symbol(),
    new (class Point {})(),
  ])
    expect(() => stringifyRecord({ a: { b: [value] } })).toThrow('the field "a.b.0"');
  const circle: unknown[] = [];
  circle.push(circle);
  expect(() => stringifyRecord({ circle })).toThrow('"circle" contains itself');
});

it.each([
  '9007199254740993',
  '1,"a":2',
  '{"$date":"2030-02-30T00:00:00Z"}',
  '{"$date":"2030-01-01T00:00:00"}',
  '{"$date":5}',
  '{"$bigint":""}',
  '{"$bigint":"1","b":2}',
  '{"$bytes":"a b"}',
])('text from outside may not contain %s', (value) => {
  expect(() => parseRecord(`{"a":${value}}`)).toThrow('the field "a"');
});

it('a time from outside may have a space and any zone', () => {
  expect(parseRecord('{"a":{"$date":"1970-01-01 02:00:01+0200"}}')).toEqual({ a: new Date(1_000) });
});

describe('a long bigint', () => {
  const withDigits = (count: number): string => `{"n":{"$bigint":"-${'9'.repeat(count)}"}}`;

  it('is refused by the length of its text', () => {
    expect(() => parseRecord(withDigits(16_385))).toThrow('the field "n" is a bigint of over 16384 digits');
    expect(() => parseWholeRecord(withDigits(2e6))).toThrow('over 1048576 digits');
    expect(parseRecord(withDigits(16_384))['n']).toBe(1n - 10n ** 16_384n);
  });

  it('in a stored record can be read, exported and imported', () => {
    const text = withDigits(20_000);
    for (const parse of [parseStored, parseWholeRecord]) expect(stringifyRecord(parse(text))).toBe(text);
  });
});
