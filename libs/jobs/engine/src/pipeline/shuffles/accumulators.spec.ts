import * as fc from 'fast-check';
import { decodeRow, encodeRow } from '../rows/row-json';
import { accumulatorOf } from './accumulators';

/** Adds each part in an accumulator of its own, and merges them as a reduce task does. */
function sumOf(...parts: (number | bigint)[][]): unknown {
  const total = accumulatorOf('sum');
  for (const values of parts) {
    const part = accumulatorOf('sum');
    for (const value of values) part.add(value);
    total.merge(decodeRow(encodeRow(part.state())));
  }
  return total.result();
}

it('a sum is the exact sum, rounded once, however its values are divided', async () => {
  const aTerm = fc.tuple(fc.maxSafeInteger(), fc.integer({ min: 0, max: 300 }));
  const property = fc.property(fc.array(fc.array(aTerm, { maxLength: 20 }), { maxLength: 5 }), (parts) => {
    const exact = parts.flat().reduce((sum, [digits, shift]) => sum + (BigInt(digits) << BigInt(shift)), 1n);
    const numbers = parts.map((terms) => terms.map(([digits, shift]) => digits * 2 ** (shift - 150)));
    expect(sumOf([2 ** -150], ...numbers)).toBe(Number(exact) * 2 ** -150);
  });
  await fc.assert(property, { numRuns: 1_000 });
});

it('a sum of integers loses no digit', () => {
  expect(sumOf([Number.MAX_SAFE_INTEGER], [2])).toBe(2n ** 53n + 1n);
  expect(sumOf([2n ** 100n, 1], [-(2n ** 100n)])).toBe(1n);
  expect(sumOf([2n ** 60n + 1n, 0.5], [-(2n ** 60n)])).toBe(1.5);
  expect(sumOf([1, -1], [])).toBe(0);
});
