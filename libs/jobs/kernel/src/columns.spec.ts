import { narrowIntegers, sumByCode } from './columns';

it('a column of any length is narrowed exactly if all its integers fit into 32 bits', () => {
  for (let length = 11; length >= 0; length--) {
    const small = Int32Array.from({ length }, (_, row) => [2 ** 31 - 1 - row, row - 2 ** 31, -1][row % 3]!);
    const wide = (): BigInt64Array => BigInt64Array.from([2 ** 40, ...small], BigInt).subarray(1);
    expect(narrowIntegers(wide())).toEqual(small);
    for (let row = 0; row < length; row++) {
      for (const large of [2n ** 31n, -(2n ** 31n) - 1n, 2n ** 32n, -(2n ** 63n)])
        expect(narrowIntegers(wide().fill(large, row, row + 1))).toBeUndefined();
    }
  }
});

it('the sum of a code may exceed 32 bits', () => {
  const [counts, sums] = [new Int32Array(3), new Float64Array(3)];
  const values = Int32Array.of(2 ** 31 - 1, -(2 ** 31), 2 ** 31 - 1, -1, 2);
  expect(sumByCode(Int32Array.of(2, 0, 2, 0, 2), values, counts, sums)).toBe(true);
  expect([...counts]).toEqual([2, 0, 3]);
  expect([...sums]).toEqual([-(2 ** 31) - 1, 0, 2 ** 32]);
});

it.each([-1, 3])('the code %i lies outside a dictionary of three entries', (code) => {
  expect(sumByCode(Int32Array.of(0, code), Int32Array.of(1, 1), new Int32Array(3), new Float64Array(3))).toBe(false);
});
