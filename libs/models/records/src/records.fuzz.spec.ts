import { isDeepStrictEqual } from 'node:util';
import { fuzz, JSON_TOKENS, ofKind } from '@synod/harness';
import { parseRecord, parseStored, stringifyRecord } from './record-json';
import { decodeTuple, encodeElement, packed, unpacked } from './tuple';

const SCALARS = [null, true, -1.5, 'é\0"', 0n, -(2n ** 70n), new Date(1e12), Uint8Array.of(0, 1, 255)];
const RECORDS = [
  { id: 1, list: SCALARS },
  { $date: 'mine', nested: { $$bytes: Buffer.of(1), empty: {} }, n: 2 ** 60 },
];
const json = {
  samples: RECORDS.map((record) => Buffer.from(stringifyRecord(record))),
  tokens: [...JSON_TOKENS, '"$date"', '"$bigint"', '"$bytes"', '"$buffer"', '"$$date"', '"2030-02-30T00:00Z"'],
};
const tupleOf = (values: unknown[]): Buffer => unpacked(values.map((value) => encodeElement(value, 'key')).join(''));
const CORRUPT = expect.objectContaining({ kind: 'corrupt' }) as Error;

it('changed JSON is rejected, or gives a record that the store returns unchanged', () =>
  fuzz({
    ...json,
    parse: (bytes) => {
      const record = parseRecord(bytes.toString());
      expect(isDeepStrictEqual(parseStored(stringifyRecord(record)), record)).toBe(true);
    },
    isOwnError: ofKind('invalid-argument'),
  }));

it('a changed stored record is read or corrupt', () =>
  fuzz({ ...json, parse: (bytes) => parseStored(bytes.toString()), isOwnError: ofKind('corrupt') }));

it('a changed tuple is corrupt, or gives values that a key can have', () =>
  fuzz({
    samples: [tupleOf(SCALARS), ...SCALARS.map((value) => tupleOf([value]))],
    parse: (bytes) => tupleOf(decodeTuple(packed(bytes))),
    isOwnError: ofKind('corrupt'),
  }));

it.each(['{"a":', '{"a":{"$bigint":"x"}}', '{"a":{"$bytes":1}}'])('the stored record %s is corrupt', (text) => {
  expect(() => parseStored(text)).toThrow(CORRUPT);
});

it.each([
  ['a bigint without digits', 'I\x80'],
  ['NaN', `D${'\xff'.repeat(8)}`],
  ['a time beyond the range of Date', `M${'\xf0'.repeat(8)}`],
])('a tuple with %s is corrupt', (_, tuple) => {
  expect(() => decodeTuple(tuple)).toThrow(CORRUPT);
});

it('a record with millions of escapes is invalid', () => {
  const text = `{"a":"${'\\n'.repeat(5e6)}","a":1}`;
  expect(() => parseRecord(text)).toThrow(expect.objectContaining({ kind: 'invalid-argument' }) as Error);
});
