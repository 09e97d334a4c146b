import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { copyOfStored, encodeNewRecord, type Fields, parseStored, stringifyPlain, stringifyValue } from './record-json';

/** Slow, obvious twin of the encoding. */
function textOf(value: unknown, hasTags = true): string {
  if (Object.is(value, -0)) return '-0';
  if (typeof value === 'bigint') return `{"$bigint":"${value}"}`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (value instanceof Date) return `{"$date":"${value.toISOString()}"}`;
  if (Buffer.isBuffer(value)) return `{"$buffer":"${value.toString('base64')}"}`;
  if (value instanceof Uint8Array) return `{"$bytes":"${Buffer.from(value).toString('base64')}"}`;
  if (Array.isArray(value)) return `[${value.map((item) => textOf(item, hasTags)).join(',')}]`;
  const escaped = (name: string): string =>
    hasTags && /^\$+(date|bigint|bytes|buffer)$/.test(name) ? `$${name}` : name;
  const fields = Object.entries(value).filter(([, item]) => item !== undefined);
  return `{${fields.map(([name, item]) => `${JSON.stringify(escaped(name))}:${textOf(item, hasTags)}`).join(',')}}`;
}

const texts = fc.string({ unit: fc.constantFrom('a', 'é', '上', '"', '\\', '\0', '\u2028', '\ud800', '\udc00', '$') });
const names = fc.oneof(texts, fc.constantFrom('$date', '$$date', '$bytes', '$in', '__proto__', 'toJSON', '7', '0'));
const numbers = fc.oneof(fc.constantFrom(0, -0), fc.double({ noNaN: true, noDefaultInfinity: true }));
const jsonLeaves = fc.oneof(texts, numbers, fc.constantFrom(true, false, null));
const taggedLeaves = fc.oneof(
  fc.date({ noInvalidDate: true }),
  fc.bigInt(),
  fc.uint8Array().map((bytes) => bytes.subarray(1)),
  fc.uint8Array().map((bytes) => Buffer.from(bytes)),
);

function recordsOf(leaves: fc.Arbitrary<unknown>, depth = 3): fc.Arbitrary<Fields> {
  const inner = depth === 0 ? leaves : recordsOf(leaves, depth - 1);
  const values = fc.oneof(leaves, inner, fc.array(fc.oneof(leaves, inner), { maxLength: 4 }), fc.constant(undefined));
  return fc.array(fc.tuple(names, values), { maxLength: 5 }).map((entries) => Object.fromEntries(entries));
}

it('a record has the text of the slow twin, and its copy is what that text gives back', () => {
  const padding = Array.from({ length: 300 }, (_, at) => ({ at, note: 'x'.repeat(20) }));
  return fc.assert(
    fc.property(recordsOf(fc.oneof(jsonLeaves, taggedLeaves)), fc.boolean(), (small, isLarge) => {
      const given = isLarge ? { padding, small } : small;
      const { record, json } = encodeNewRecord(given);
      expect(json).toBe(textOf(given));
      expect([textOf(record), textOf(copyOfStored(record))]).toEqual([json, json]);
      expect(record).toEqual(parseStored(json));
    }),
    { seed: 1, numRuns: 400 },
  );
});

it('a value without tags has the text of the slow twin', () => {
  return fc.assert(
    fc.property(recordsOf(jsonLeaves), (value) => stringifyPlain(value, 'it') === textOf(value, false)),
    { seed: 2, numRuns: 500 },
  );
});

it('a getter or a proxy that answers differently twice is asked once', () => {
  const answers = [1, NaN, 2, NaN];
  const given = {
    get a() {
      return answers.shift();
    },
    list: new Proxy([0], { get: (list, name) => (name === '0' ? answers.splice(0, 2)[1] : list[name as 'length']) }),
  };
  expect(encodeNewRecord(given)).toEqual({ record: { a: 1, list: [2] }, json: '{"a":1,"list":[2]}' });
});

it('no toJSON changes the text', () => {
  const given = { at: Object.assign(new Date(0), { toJSON: () => 1 }), list: Object.assign([-0], { toJSON: () => 1 }) };
  const text = '{"at":{"$date":"1970-01-01T00:00:00.000Z"},"list":[-0]}';
  expect(stringifyValue(given)).toBe(text);
  expect(() => stringifyValue({ toJSON: () => 1 })).toThrow('is a function');
  Object.defineProperty(Object.prototype, 'toJSON', { value: () => 1, configurable: true, writable: true });
  let polluted: string;
  try {
    polluted = stringifyValue(given);
  } finally {
    Reflect.deleteProperty(Object.prototype, 'toJSON');
  }
  expect(polluted).toBe(text);
});

it('values of another realm have the same text', () => {
  const foreign: unknown = runInNewContext('({ list: [new Date(0), Uint8Array.of(1)] })');
  expect(stringifyValue(foreign)).toBe(textOf({ list: [new Date(0), Uint8Array.of(1)] }));
});

it('a copy shares nothing with its record', () => {
  const aRecord = () => ({ at: new Date(1), list: [{ n: 1 }], bytes: Uint8Array.of(1), buffer: Buffer.of(1) });
  const given = aRecord();
  const { record } = encodeNewRecord(given);
  given.at.setTime(2);
  given.list[0]!.n = given.bytes[0] = given.buffer[0] = 2;
  expect(textOf(record)).toBe(textOf(aRecord()));
});

it.each([NaN, new Date(NaN), new Map(), new (class Decimal {})(), () => 1, undefined])(
  'an error names the place of %p, also after a deeper value',
  (value) => {
    expect(() => encodeNewRecord({ a: { b: { c: [1] } }, d: [1, value] })).toThrow('"d.1"');
  },
);

it('an array, bytes or a Date is refused if it has fields that would be lost', () => {
  class Cart extends Array {
    coupon = 'X';
  }
  class ZonedDate extends Date {
    zone = 'Europe/Oslo';
  }
  class Rows extends Array {}
  expect(() => encodeNewRecord({ cart: Cart.of(1) })).toThrow('"cart" is an array with the field "coupon"');
  expect(() => encodeNewRecord({ a: [{ b: 1 }, /(?<year>\d+)/.exec('2030')] })).toThrow(
    '"a.1" is an array with the field "index", which would be lost: write [...list]',
  );
  for (const bytes of [Buffer.from('a'), new Uint8Array(0)])
    expect(() => encodeNewRecord({ file: Object.assign(bytes, { name: 'a.pdf' }) })).toThrow(
      '"file" is bytes with the field "name"',
    );
  expect(() => encodeNewRecord({ none: Object.assign([], { total: 7 }) })).toThrow('the field "total"');
  expect(encodeNewRecord({ rows: Object.assign([1], { next: undefined }) })).toEqual(encodeNewRecord({ rows: [1] }));
  expect(() => encodeNewRecord({ at: new ZonedDate(0) })).toThrow('"at" is a Date with the field "zone"');
  expect(encodeNewRecord({ rows: Rows.of(1) })).toEqual(encodeNewRecord({ rows: [1] }));
});

it('the walk gives up on shared parts before their copy fills the memory', () => {
  const shared = Array.from({ length: 40 }).reduce((part) => new Array<unknown>(1_000).fill(part), 0);
  expect(() => stringifyValue(shared)).toThrow('has over 8388608 values');
});
