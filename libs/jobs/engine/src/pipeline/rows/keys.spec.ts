import * as fc from 'fast-check';
import { compareTexts } from '../../values/compare';
import { Decimal } from '../../values/decimal';
import { timeAt } from '../../values/times';
import { compareModelKeys } from '../testing/model-rows';
import { compareKeys, decodeKey, encodeKey } from './keys';
import { canonicalRow } from './row-json';

/** Decimals that lie so close together that many share their nearest double. */
const aDecimal = fc
  .tuple(
    fc.constantFrom('0', '0.1', '-0.1', '1', '9007199254740992', '1e30'),
    fc.bigInt({ min: -20n, max: 20n }),
    fc.nat(45),
  )
  .map(([start, units, scale]) => Decimal.from(start).plus(Decimal.ofUnits(units, scale)));
const aTime = fc
  .tuple(
    fc.constantFrom('day', 'local time', 'instant', 'time of day'),
    fc.bigInt({ min: -3n, max: 3n }),
    fc.constantFrom(1n, 500_000n, 10n ** 13n, 10n ** 21n),
  )
  .map(([kind, count, unit]) =>
    timeAt(kind, kind === 'time of day' ? ((count + 3n) * unit) % 10n ** 13n : count * unit),
  );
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
  aDecimal,
  aTime,
);
const aKey = fc.oneof(aPart, fc.array(aPart, { maxLength: 3 }));

it('encoded keys sort in UTF-8 as the keys do', async () => {
  const property = fc.property(
    fc.oneof(...[aKey, aDecimal, aTime].map((kind) => fc.tuple<unknown[]>(kind, kind))),
    ([a, b]) => {
      const expected = Math.sign(compareModelKeys(a, b));
      // A row follows a sort key, and must never decide between two different keys.
      const [first, second] = [`${encodeKey(a)}\u{10ffff}`, `${encodeKey(b)}\u{10ffff}`];
      const orders = [Buffer.from(first).compare(Buffer.from(second)), compareTexts(first, second), compareKeys(a, b)];
      expect(orders.map(Math.sign)).toEqual([expected, expected, expected]);
    },
  );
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

it.each([
  [[0.1, Decimal.from('0.1'), Decimal.from('0.100000000000000000000')]],
  [[2 ** 60, 2n ** 60n, Decimal.from(2n ** 60n).times('1.00')]],
  [[new Date(-5), Temporal.Instant.fromEpochMilliseconds(-5)]],
])('%s are one key, and one row for distinct', (forms) => {
  expect([new Set(forms.map(encodeKey)).size, new Set(forms.map(canonicalRow)).size]).toEqual([1, 1]);
});

it.each([[undefined], [NaN], [{ id: 1 }], [[[1]]], [new Date(NaN)], ['\ud800'], [10n ** 400n]])(
  '%p is no key',
  (key) => {
    expect(() => encodeKey(key)).toThrow(/key/);
  },
);
