import * as fc from 'fast-check';
import { stringifyValue } from '@synod/records';
import { Decimal } from '../../values/decimal';
import { canonicalRow, decodeRow, encodeRow } from './row-json';

it('a row comes back as a record does, and stays unchanged', async () => {
  const odd = fc.constantFrom(
    { $date: 'x' },
    -0,
    new Date(0),
    [{ at: new Date(-1), n: 1 }],
    1n,
    { gone: undefined },
    '\ud800',
  );
  const property = fc.property(fc.array(fc.oneof(fc.jsonValue(), odd), { maxLength: 3 }), (row) => {
    const text = stringifyValue(row);
    expect([stringifyValue(decodeRow(encodeRow(row))), stringifyValue(row)]).toEqual([text, text]);
  });
  await fc.assert(property, { numRuns: 2_000 });
});

it('scratch data of format 1 is read', () => {
  const line = String.raw`[{"at":{"$date":"2026-01-31T12:00:00.000Z"},"id":{"$bigint":"7"},"raw":{"$bytes":"AQI="},"$$date":"a\nb","zero":-0},null]`;
  const row = [
    { at: new Date('2026-01-31T12:00Z'), id: 7n, raw: new Uint8Array([1, 2]), $date: 'a\nb', zero: -0 },
    null,
  ];
  expect([decodeRow(line), encodeRow(row)]).toEqual([row, line]);
  expect(decodeRow('{"at":{"$date":5}}')).toEqual({ at: new Date(5) });
});

it('scratch data of format 2 is read', () => {
  const line =
    '[{"$bigint":[110,2]},{"$bigint":["-12345678901234567890",1]},{"$date":["day",-1]},{"$date":["instant","1"]},{"$date":["local time","-1"]},{"$date":["time of day","60000000000"]}]';
  const row = [
    Decimal.from('1.10'),
    Decimal.from('-1234567890123456789.0'),
    Temporal.PlainDate.from('1969-12-31'),
    Temporal.Instant.from('1970-01-01T00:00:00.000000001Z'),
    Temporal.PlainDateTime.from('1969-12-31T23:59:59.999999999'),
    Temporal.PlainTime.from('00:01'),
  ];
  expect([decodeRow(line), encodeRow(row)]).toEqual([row, line]);
  const withOddFields = { row, $bigint: [110, 2], id: 1n };
  expect(decodeRow(encodeRow(withOddFields))).toEqual(withOddFields);
});

it('for distinct, a null field equals a missing one, but an array keeps its nulls', () => {
  expect(canonicalRow({ card: { brand: 'v', last: null } })).toBe(canonicalRow({ card: { brand: 'v' } }));
  expect(canonicalRow({ tags: [null] })).not.toBe(canonicalRow({ tags: [] }));
});

it('a row is refused if an array or a Date in it has a field that would be lost', () => {
  expect(() => encodeRow(/(?<ip>\d+)/.exec('10'))).toThrow('a row is an array with the field "index"');
  expect(() => encodeRow({ at: Object.assign(new Date(0), { zone: 'UTC' }) })).toThrow('a Date with the field "zone"');
});
