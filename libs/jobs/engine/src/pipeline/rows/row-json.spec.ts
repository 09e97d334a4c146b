import * as fc from 'fast-check';
import { stringifyValue } from '@synod/records';
import { FORMATS } from '@synod/runtime';
import { decodeRow, encodeRow } from './row-json';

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
  expect([FORMATS.pipelineStages, decodeRow(line), encodeRow(row)]).toEqual([1, row, line]);
  expect(decodeRow('{"at":{"$date":5}}')).toEqual({ at: new Date(5) });
});
