import { isDeepStrictEqual } from 'node:util';
import { fuzz, JSON_TOKENS, ofKind } from '@synod/harness';
import { DEPTH_MAX, type Fields, parseRecord, parseStored, stringifyRecord } from './record-json';
import { simpleCopyOf, stringifySimple } from './simple-record';

const RECORD = { id: 1, 7: 'é\0"\ud800', at: new Date(1e12), list: [null, true, -1.5e30, [{ at: new Date(0) }], {}] };
const nested = (depth: number): Fields => (depth === 1 ? {} : { a: nested(depth - 1) });

function expectTwin(record: Fields, copy: Fields): void {
  const text = stringifyRecord(record);
  expect(stringifySimple(copy)).toBe(text);
  expect(isDeepStrictEqual(copy, parseStored(text))).toBe(true);
}

it.each([RECORD, { gone: undefined, toJSON: 'mine' }, nested(DEPTH_MAX)])(
  'a simple record has the text and the copy of the general way: case %#',
  (record) => expectTwin(record, simpleCopyOf(record) as Fields),
);

it('changed JSON is not simple, or has the text and the copy of the general way', () =>
  fuzz({
    samples: [Buffer.from(stringifyRecord(RECORD))],
    tokens: [...JSON_TOKENS, '"$date"', '"$$date"', '"__proto__"', '-0'],
    parse: (bytes) => {
      const record = parseRecord(bytes.toString());
      const copy = simpleCopyOf(record);
      if (copy !== undefined) expectTwin(record, copy);
    },
    isOwnError: ofKind('invalid-argument'),
  }));

it('a copy shares nothing with its record', () => {
  const record = { at: new Date(1), list: [{ n: 1 }] };
  const copy = simpleCopyOf(record) as typeof record;
  expect([copy.at === record.at, copy.list[0] === record.list[0], copy]).toEqual([false, false, record]);
});

it.each<unknown>(
  [
    -0,
    NaN,
    1n,
    new Date(NaN),
    Uint8Array.of(1),
    new Map(),
    () => 1,
    [undefined],
    { $date: 'mine' },
    JSON.parse('{"__proto__":1}') as unknown,
    nested(DEPTH_MAX),
    Array.from({ length: 40 }).reduce((half) => [half, half], 0),
  ].map((value) => ({ value })),
)('a record is not simple with the value of case %#', (record) => {
  expect(simpleCopyOf(record)).toBeUndefined();
});
