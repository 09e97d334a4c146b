import * as fc from 'fast-check';
import { ExactSum } from './exact-sum';

function sumOf(values: readonly number[]): ExactSum {
  const sum = new ExactSum();
  for (const value of values) sum.add(value);
  return sum;
}

/** Returns a number in units of 1e-1200, which is finer than any point at which rounding changes. */
function fixed(value: number): bigint {
  const [digits = '', exponent] = value.toExponential().split('e');
  return BigInt(digits.replace('.', '')) * 10n ** BigInt(1200 + Number(exponent) - (digits.split('.')[1]?.length ?? 0));
}

it.each([
  [0.3, [0.1, 0.2]],
  [2328.6, [...Array<number>(2129).fill(0.99), ...Array<number>(111).fill(1.99)]],
  [1, [1e100, 1, -1e100]],
  [1e308, [1e308, 1e308, -1e308]],
  [2 ** 53 + 2, [2 ** 53, 1, 1e-300]],
  [1, [...Array<number>(99).fill(1e15 - 1), 1, ...Array<number>(99).fill(1 - 1e15)]],
  [0, [-0]],
])('a sum is exactly %d', (expected, values) => {
  expect(Number(sumOf(values).text())).toBe(expected);
});

it('a quotient just above the middle of two numbers rounds up', () => {
  expect(sumOf([2 ** 53, 2 ** 53, 2 ** 53, 3]).dividedBy(3)).toBe(2 ** 53);
  expect(sumOf([2 ** 53, 2 ** 53, 2 ** 53, 3, 1e-200]).dividedBy(3)).toBe(2 ** 53 + 2);
});

it('sums and averages equal those of bigints, however the values are divided', async () => {
  const decimal = fc
    .tuple(fc.oneof(fc.integer(), fc.maxSafeInteger()), fc.nat(12))
    .map(([digits, places]) => Number(`${digits}e-${places}`));
  const any = fc.oneof(decimal, fc.double({ noNaN: true, noDefaultInfinity: true }));
  const lists = fc.oneof(...[decimal, any].map((number) => fc.array(number, { minLength: 1, maxLength: 30 })));
  const property = fc.property(lists, fc.nat(10), (values, cut) => {
    const exact = values.reduce((total, value) => total + fixed(value), 0n);
    const sum = sumOf(values.slice(cut));
    sum.addText(sumOf(values.slice(0, cut)).text());
    expect(Number(sum.text())).toBe(Number(`${exact}e-1200`));
    expect(sum.dividedBy(values.length)).toBe(Number(`${exact / BigInt(values.length)}e-1200`));
  });
  await fc.assert(property, { numRuns: 1_000 });
});
