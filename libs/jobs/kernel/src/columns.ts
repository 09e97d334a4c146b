import { scratchInstance } from './instance';

/** Returns the same integers in 32 bits each; undefined if one of them does not fit. */
export function narrowIntegers(integers: BigInt64Array): Int32Array | undefined {
  const kernel = scratchInstance();
  kernel.writeColumns(integers);
  if (kernel.call.narrowIntegers() === 0) return undefined;
  return new Int32Array(new Uint8Array(kernel.read()).buffer);
}

/**
 * Writes the number of rows and the sum of each dictionary code. The sums are exact for up to 2^22 rows.
 * @param counts array with one element for each entry of the dictionary, like `sums`
 * @returns false if a code lies outside the dictionary
 */
export function sumByCode(codes: Int32Array, values: Int32Array, counts: Int32Array, sums: Float64Array): boolean {
  const kernel = scratchInstance();
  kernel.writeColumns(codes, values);
  if (kernel.call.sumByCode(counts.length) === 0) return false;
  const { buffer, byteOffset } = kernel.read();
  sums.set(new Float64Array(buffer, byteOffset, sums.length));
  counts.set(new Int32Array(buffer, byteOffset + sums.byteLength, counts.length));
  return true;
}
