import Big from 'big.js';
import * as fc from 'fast-check';
import { Decimal } from '../../values/decimal';
import { decodeRow, encodeRow } from '../rows/row-json';
import { accumulatorOf } from './accumulators';

/** Adds each part in an accumulator of its own, and merges them as a reduce task does. */
function sumOf(...parts: (number | bigint | Decimal)[][]): unknown {
  const total = accumulatorOf('sum');
  for (const values of parts) {
    const part = accumulatorOf('sum');
    for (const value of values) part.add(value);
    total.merge(decodeRow(encodeRow(part.state())));
  }
  return total.result();
}

it('a sum is the exact sum of the printed digits, rounded once, however its values are divided', async () => {
  const aTerm = fc.tuple(fc.maxSafeInteger(), fc.integer({ min: 0, max: 300 }));
  const property = fc.property(fc.array(fc.array(aTerm, { maxLength: 20 }), { maxLength: 5 }), (parts) => {
    const numbers = parts.map((terms) => terms.map(([digits, shift]) => digits * 2 ** (shift - 150)));
    const exact = numbers.flat().reduce((sum, number) => sum.plus(number), new Big(2 ** -150));
    expect(sumOf([2 ** -150], ...numbers)).toBe(exact.toNumber());
  });
  await fc.assert(property, { numRuns: 1_000 });
  expect(sumOf([0.99, 0.99], [0.99])).toBe(2.97);
});

it('a sum of decimals is exact, and has their largest scale', async () => {
  const aDecimal = fc
    .tuple(fc.oneof(fc.integer(), fc.maxSafeInteger(), fc.bigInt()), fc.nat(20))
    .map(([units, scale]) => Decimal.ofUnits(units, scale));
  const property = fc.property(fc.array(fc.array(aDecimal, { minLength: 1 }), { minLength: 1 }), (parts) => {
    expect(sumOf(...parts)).toEqual(parts.flat().reduce((sum, each) => sum.plus(each)));
  });
  await fc.assert(property, { numRuns: 500 });
  expect(sumOf([0, Decimal.from('1.10')], [2n], [0.005])).toEqual(Decimal.from('3.105'));
});

it('the form of a maximum does not depend on the order of equal values', () => {
  const forms = [1, Decimal.from('1.00'), 1n, Decimal.from('1.0')];
  for (const values of [forms, forms.toReversed()]) {
    const max = accumulatorOf('max');
    for (const value of values) max.add(value);
    expect(max.result()).toBe(forms[1]);
  }
});

it('a sum of integers loses no digit', () => {
  expect(sumOf([Number.MAX_SAFE_INTEGER], [2])).toBe(2n ** 53n + 1n);
  expect(sumOf([2n ** 100n, 1], [-(2n ** 100n)])).toBe(1n);
  expect(sumOf([2n ** 60n + 1n, 0.5], [-(2n ** 60n)])).toBe(1.5);
  expect(sumOf([1, -1], [])).toBe(0);
});
