import { isDeepStrictEqual } from 'node:util';
import { fuzz, JSON_TOKENS, ofKind } from '@synod/harness';
import * as fc from 'fast-check';
import { valuesAt } from './conditions/field-values';
import { doubtAbout } from './conditions/unclear-paths';
import { Layout, recordOf } from './layout';
import { type Fields, stringifyRecord } from './record-json';
import { FieldPicker } from './field-picker';

const layout = new Layout('things');
const key = layout.keyAt('r');
const name = fc.constantFrom(
  'a',
  'b',
  'ab',
  'a.b',
  'a.b.a',
  'a.0',
  'a[0]',
  '',
  '"',
  '\\',
  'é',
  '\ud800',
  '$date',
  '$$date',
  '__proto__',
  'toString',
);
const text = fc
  .array(fc.constantFrom('"', '\\', ',', '{', '}', '[', ']', '"a":', '\n', '😀', 'x'.repeat(15), 'x'.repeat(31)))
  .map((parts) => parts.join(''));
const { record } = fc.letrec<{ record: object; value: unknown }>((tie) => ({
  record: fc.array(fc.tuple(name, tie('value')), { maxLength: 8 }).map((fields) => Object.fromEntries(fields)),
  value: fc.oneof(
    { maxDepth: 3 },
    text,
    fc.oneof(
      fc.nat(),
      fc.tuple(fc.nat(), fc.nat()).map((parts) => Number(parts.join('.'))),
      fc.date({ noInvalidDate: true }),
      fc.maxSafeNat().map((number) => number * 999),
      fc.double({ noNaN: true, noDefaultInfinity: true }),
    ),
    fc.constantFrom(null, true, -0, 7n, new Date(0), Buffer.of(1)),
    fc.array(tie('value'), { maxLength: 3 }),
    tie('record'),
  ),
}));

/** Returns a row that lies between other bytes, which would complete a record that is cut off. */
function rowOf(value: Buffer) {
  const row = { key, value, version: 1n };
  const bytes = Buffer.concat([Buffer.from('{"'), value, Buffer.from('}],"a":3}","a":4}')]);
  return { ...row, bytes, start: 2, end: 2 + value.length, keep: () => row };
}

it('picked fields have the values that JSON.parse gives', async () => {
  const dependents = fc.constantFrom([], ['i{"a":1}']);
  await fc.assert(
    fc.property(record, fc.array(name), dependents, (fields, paths, places) => {
      const row = rowOf(layout.recordValue(stringifyRecord(fields), places));
      const [picked, whole] = [new FieldPicker(paths).pick(row), recordOf(row)];
      const readingsIn = (parsed: Fields) => paths.map((path) => [valuesAt(parsed, path), doubtAbout(parsed, path)]);
      return isDeepStrictEqual(readingsIn(picked), readingsIn(whole));
    }),
    { numRuns: 5_000 },
  );
});

it('fields before and after a large one have the values that JSON.parse gives', async () => {
  const large = fc.constantFrom<unknown>('"a":1,'.repeat(400), Array(400).fill({ a: 1 }));
  await fc.assert(
    fc.property(record, large, record, fc.array(name, { maxLength: 3 }), (before, middle, after, paths) => {
      const row = rowOf(layout.recordValue(stringifyRecord({ ...before, middle, ...after }), []));
      const [picked, whole] = [new FieldPicker(paths).pick(row), recordOf(row)];
      return paths.every((path) => isDeepStrictEqual(valuesAt(picked, path), valuesAt(whole, path)));
    }),
    { numRuns: 5_000 },
  );
});

it('a large field is not walked when the wanted ones lie before and after it', () => {
  const endless = '['.repeat(3_000);
  const row = rowOf(layout.recordValue(`{"a":1,"list":${endless},"b":{"c":"\\""},"c":3}`, []));
  expect(new FieldPicker(['a', 'b']).pick(row)).toEqual({ a: 1, b: { c: '"' } });
});

it('no other field is parsed, whatever it holds', async () => {
  await fc.assert(
    fc.property(record, (fields) => {
      const value = layout.recordValue(stringifyRecord({ ...fields, last: 1 }), []);
      expect(new FieldPicker(['last', 'missing']).pick(rowOf(value))).toEqual({ last: 1 });
    }),
    { numRuns: 2_000 },
  );
});

it('a changed record is read or corrupt', () =>
  fuzz({
    samples: [layout.recordValue(stringifyRecord({ b: [{ a: `${'x'.repeat(40)}"\\` }], a: new Date(0), n: 12 }), [])],
    tokens: JSON_TOKENS,
    parse: (value) => new FieldPicker(['a', 'n']).pick(rowOf(value)),
    isOwnError: ofKind('corrupt'),
  }));

it.each(['', '{"a":1', '{"a":}', '{"b":"x', '{"b":[1,"a":2}'])('the record %j is corrupt', (json) => {
  expect(() => new FieldPicker(['a']).pick(rowOf(layout.recordValue(json, [])))).toThrow('malformed');
});
