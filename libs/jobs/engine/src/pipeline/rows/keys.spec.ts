import * as fc from 'fast-check';
import { compareModelKeys } from '../testing/model-rows';
import { compareKeys, compareTexts, decodeKey, encodeKey } from './keys';

const aPart = fc.oneof(
  fc.constantFrom(
    null,
    true,
    false,
    0,
    1,
    1n,
    2 ** 53,
    2n ** 53n,
    2n ** 53n + 1n,
    -(2n ** 53n) - 1n,
    '',
    '\0',
    '\x01',
    '\uffff',
    '\u{10000}',
  ),
  fc.double({ noNaN: true }).filter((it) => !Object.is(it, -0)),
  fc.bigInt({ min: -(2n ** 200n), max: 2n ** 200n }),
  fc.bigInt({ min: -300n, max: 300n }).map((it) => 2n ** 60n + it),
  fc.string({ unit: 'binary', maxLength: 3 }),
  fc.date({ noInvalidDate: true }),
  fc.uint8Array({ maxLength: 2 }),
);
const aKey = fc.oneof(aPart, fc.array(aPart, { maxLength: 3 }));

it('encoded keys sort in UTF-8 as the keys do', async () => {
  const property = fc.property(aKey, aKey, (a, b) => {
    const expected = Math.sign(compareModelKeys(a, b));
    // A row follows a sort key, and must never decide between two different keys.
    const [first, second] = [`${encodeKey(a)}\u{10ffff}`, `${encodeKey(b)}\u{10ffff}`];
    const orders = [Buffer.from(first).compare(Buffer.from(second)), compareTexts(first, second), compareKeys(a, b)];
    expect(orders.map(Math.sign)).toEqual([expected, expected, expected]);
  });
  await fc.assert(property, { numRuns: 5_000 });
});

it('a decoded key equals the original', async () => {
  await fc.assert(
    fc.property(aKey, (key) => compareModelKeys(decodeKey(encodeKey(key)), key) === 0),
    { numRuns: 2_000 },
  );
});

it('a number, its bigint and a negative zero are one key', () => {
  expect(new Set([0, -0, 0n].map(encodeKey)).size).toBe(1);
});

it.each([[undefined], [NaN], [{ id: 1 }], [[[1]]], [new Date(NaN)], ['\ud800'], [10n ** 400n]])(
  '%p is no key',
  (key) => {
    expect(() => encodeKey(key)).toThrow(/key/);
  },
);
