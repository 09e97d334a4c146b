// Pairs that `emitColumns` gets as two columns.
import { type BlockWriter, type Fold, sumByCode } from '@synod/kernel';
import type { Vector } from '../api/job';
import { asKey } from '../values/encoding';
import { shown } from '../values/shown';

/** Magnitude up to which a number is folded in advance. No sum of a batch then comes near the limit of the kernel. */
const NUMBER_MAX = 1e200;
/** Number of 32-bit integers whose sum a double holds exactly. */
const SMALL_TERMS_MAX = 2 ** 22;

/** Function that checks an emitted key, and converts it. */
export type KeyOf = (key: unknown) => string | Uint8Array;

/** @throws {TypeError} unless the column is a vector or an array */
export function asVector(column: unknown, role: string): Vector {
  if (Array.isArray(column) || ArrayBuffer.isView(column)) return vectorOf(column as ArrayLike<unknown>);
  const { values, codes } = Object(column) as Partial<Vector>;
  if (typeof values?.length === 'number' && typeof values === 'object')
    return { length: (codes ?? values).length, values, codes };
  throw new TypeError(`emitColumns needs a vector or an array as ${role}, not ${shown(column)}`);
}

export function vectorOf(values: ArrayLike<unknown>): Vector {
  return { length: values.length, values, codes: undefined };
}

export function cellOf({ values, codes }: Vector, row: number): unknown {
  return values[codes === undefined ? row : codes[row]!];
}

/**
 * Folds the rows of each dictionary code, and adds one pair for the code instead of one for each row. The result of the job is the same.
 * @returns false, and adds nothing, if the columns must be emitted row by row
 */
export function addFolded(pairs: BlockWriter, fold: Fold, keys: Vector, vector: Vector, keyOf: KeyOf = asKey): boolean {
  const { codes, values: dictionary } = keys;
  if (!(codes instanceof Int32Array) || dictionary.length > codes.length) return false;
  const counts = new Int32Array(dictionary.length);
  const results = new Float64Array(dictionary.length);
  const errors = new Float64Array(dictionary.length);
  const { values } = vector;
  if (
    fold === 'sum' &&
    vector.codes === undefined &&
    values instanceof Int32Array &&
    values.length <= SMALL_TERMS_MAX
  ) {
    if (!sumByCode(codes, values, counts, results)) return false;
  } else if (!countCodes(codes, counts)) return false;
  else if (fold !== 'count') {
    if (vector.codes !== undefined || !isNumbers(values)) return false;
    if (fold === 'min' || fold === 'max') findExtremes(codes, values, fold, results);
    else if (fold !== 'sum' || !sumExactly(codes, values, results, errors)) return false;
  }
  for (let code = 0; code < counts.length; code++) {
    const count = counts[code]!;
    if (count === 0) continue;
    const key = keyOf(dictionary[code]);
    if (fold === 'count') pairs.add(key, '', count);
    else if (errors[code] === 0) pairs.addNumber(key, results[code]!, count);
    else {
      pairs.addNumber(key, results[code]!, count - 1);
      pairs.addNumber(key, errors[code]!);
    }
  }
  return true;
}

/** Returns false if a code lies outside the dictionary. */
function countCodes(codes: Int32Array, counts: Int32Array): boolean {
  for (let row = 0; row < codes.length; row++) {
    const code = codes[row]!;
    if (code < 0 || code >= counts.length) return false;
    counts[code]!++;
  }
  return true;
}

function isNumbers(values: ArrayLike<unknown>): values is ArrayLike<number> {
  if (values instanceof Int32Array) return true;
  for (let row = 0; row < values.length; row++) {
    const value = values[row];
    if (typeof value !== 'number' || !(Math.abs(value) <= NUMBER_MAX)) return false;
  }
  return true;
}

function findExtremes(codes: Int32Array, values: ArrayLike<number>, fold: 'min' | 'max', results: Float64Array): void {
  const better = Math[fold];
  results.fill(better());
  for (let row = 0; row < codes.length; row++) results[codes[row]!] = better(results[codes[row]!]!, values[row]!);
}

/** Keeps each sum with the sum of its rounding errors. Returns false if two numbers cannot hold a sum exactly. */
function sumExactly(codes: Int32Array, values: ArrayLike<number>, sums: Float64Array, errors: Float64Array): boolean {
  for (let row = 0; row < codes.length; row++) {
    const code = codes[row]!;
    const error = roundingError(sums[code]!, values[row]!);
    sums[code]! += values[row]!;
    if (error === 0) continue;
    if (roundingError(errors[code]!, error) !== 0) return false;
    errors[code]! += error;
  }
  return true;
}

/** Source: Knuth, TAOCP vol. 2, §4.2.2, theorem B ("two-sum"). */
function roundingError(a: number, b: number): number {
  const sum = a + b;
  const absorbed = sum - a;
  return a - (sum - absorbed) + (b - absorbed);
}
