import Big from 'big.js';
import * as fc from 'fast-check';
import { Decimal, exactNumber, parseDecimal, trimmed, withScale } from './decimal';

const aDecimal = fc
  .tuple(
    fc.oneof(
      fc.bigInt({ min: -1_000n, max: 1_000n }),
      fc.maxSafeInteger().map(BigInt),
      fc.bigInt({ min: -(10n ** 40n), max: 10n ** 40n }),
      fc.bigInt({ min: -5n, max: 5n }).map((it) => 2n ** 53n + it),
    ),
    fc.oneof(fc.nat(4), fc.nat(30)),
  )
  .map(([units, scale]) => Decimal.ofUnits(units, scale));
const bigOf = ({ units, scale }: Decimal) => new Big(`${units}e-${scale}`);

it('sums, products and comparisons equal those of big.js, at the scales of SQL', async () => {
  const property = fc.property(aDecimal, aDecimal, (a, b) => {
    const [x, y, scale] = [bigOf(a), bigOf(b), Math.max(a.scale, b.scale)];
    expect([a.plus(b), a.minus(b), a.times(b), a.negated(), a.abs()].map(String)).toEqual([
      x.plus(y).toFixed(scale),
      x.minus(y).toFixed(scale),
      x.times(y).toFixed(a.scale + b.scale),
      x.neg().toFixed(a.scale),
      x.abs().toFixed(a.scale),
    ]);
    expect(a.compare(b)).toBe(x.cmp(y));
  });
  await fc.assert(property, { numRuns: 5_000 });
});

it('a decimal comes back from its text, and gives the nearest number', async () => {
  const property = fc.property(aDecimal, (value) => {
    expect(Decimal.from(String(value))).toEqual(value);
    expect(value.toNumber()).toBe(Number(String(value)));
    expect(trimmed(value).toString()).toBe(bigOf(value).toFixed());
    const number = value.toNumber();
    expect(exactNumber(value)).toBe(bigOf(value).eq(number) ? number : undefined);
  });
  await fc.assert(property, { numRuns: 5_000 });
});

it.each([
  ['+1.10', '1.10'],
  ['-0.00', '0.00'],
  ['.5', '0.5'],
  ['5.', '5'],
  ['1.50E-3', '0.00150'],
  ['1.5e3', '1500'],
  ['0E-18', '0.000000000000000000'],
])('the text %s is the decimal %s', (text, expected) => {
  expect(String(parseDecimal(text))).toBe(expected);
});

it.each(['', '.', '1,5', '0x10', 'NaN', '1e', ' 1', '1e999999999', '1e-999999999', NaN, Infinity, null, undefined])(
  '%p is no decimal',
  (value) => {
    expect(() => Decimal.from(value as string)).toThrow('a Decimal needs a finite number');
  },
);

it.each([
  ['halfExpand', ['0.13', '-0.13', '0.00']],
  ['halfEven', ['0.12', '-0.12', '0.00']],
  ['trunc', ['0.12', '-0.12', '0.00']],
  ['expand', ['0.13', '-0.13', '-0.01']],
] as const)('rounding and dividing follow the rule %s', (rounding, expected) => {
  const values = ['0.125', '-0.125', '-0.001'].map((text) => Decimal.from(text));
  expect(values.map((value) => String(value.round(2, rounding)))).toEqual(expected);
  expect(values.map((value) => String(value.times(7).dividedBy(7, 2, rounding)))).toEqual(expected);
});

it('a division needs its scale, and a divisor other than 0', () => {
  expect(() => Decimal.from(1).dividedBy(3, undefined as never)).toThrow('name the digits after the point');
  expect(() => Decimal.from(1).dividedBy('0.0', 2)).toThrow('cannot be divided by 0');
  expect(() => Decimal.from(1).round(2, 'up' as never)).toThrow('halfEven');
});

it('another scale never drops a digit', () => {
  expect([4, 1, 0].map((scale) => withScale(Decimal.from('1.10'), scale)?.toString())).toEqual([
    '1.1000',
    '1.1',
    undefined,
  ]);
});

it('operators throw, and JSON has all digits', () => {
  const price = Decimal.from('12345678901234567.10');
  const asNumber = price as unknown as number;
  expect(() => asNumber + 1).toThrow('call plus');
  expect(() => asNumber < 1).toThrow('compare');
  expect(JSON.stringify({ price })).toBe('{"price":12345678901234567.10}');
});
