// `read` gives each cell to the converter of its declared type. A cast in DuckDB takes its place only where both give the same value.
import type { ColumnMetaData } from 'hyparquet' with { 'resolution-mode': 'import' };
import type { InputColumnType } from '../../api/pipeline';
import { type ColumnType, decimalOf } from '../../cells/column-types';
import { cellText, converterOf } from '../../cells/converter';
import { meaningOf } from '../../input/parquet/meaning';
import { DOUBLE_DIGITS } from '../../input/parquet/types';
import { checked, isSafeInteger } from '../types/conversion';
import { SQL_DIGITS_MAX } from '../types/sql-type';
import { exactDigits, integerBits } from '../types/united-type';
import type { FileColumn } from './schema-types';

/** Whether a declared type holds every value of a column, only those that pass a test, or needs the converter. */
export type Fit = 'sure' | 'tested' | 'none';

/** SQL types of which each declared type holds every value. */
const HELD: Readonly<Partial<Record<ColumnType, readonly string[]>>> = {
  string: ['VARCHAR', 'UUID'],
  boolean: ['BOOLEAN'],
  binary: ['BLOB'],
  date: ['DATE'],
  'timestamp-micros': ['TIMESTAMPTZ'],
  'timestamp-nanos': ['TIMESTAMPTZ', 'TIMESTAMPTZ_NS'],
  'local-timestamp-micros': ['TIMESTAMP'],
  'local-timestamp-nanos': ['TIMESTAMP', 'TIMESTAMP_NS'],
  'time-micros': ['TIME'],
  'time-nanos': ['TIME', 'TIME_NS'],
};

/** @param chunks chunks of the column, if their statistics are true */
export function fitOf(
  declared: InputColumnType,
  column: FileColumn,
  chunks: readonly ColumnMetaData[] | undefined,
): Fit {
  const hasNoNull =
    column.tree.element.repetition_type === 'REQUIRED' ||
    chunks?.every(({ statistics }) => statistics?.null_count === 0n) === true;
  return hasNoNull || declared.endsWith('?') ? valuesFit(baseOf(declared), column, chunks) : 'none';
}

/** Returns the expression for a value of a column whose fit is `tested`. @param place column and file, for the error message */
export function testedValue(declared: InputColumnType, value: string, place: string): string {
  const type = baseOf(declared);
  const tests: Partial<Record<ColumnType, string>> = { integer: isSafeInteger(value), number: `isfinite(${value})` };
  const test = tests[type] ?? `epoch_us(${value}) % 1000 = 0`;
  return checked(value, test, `the column ${place} needs ${converterOf(type).expected}, not `);
}

/** Returns a folder's value as text that DuckDB casts rightly; undefined if the value is bad, or has no such text. */
export function declaredConstant(declared: InputColumnType, text: string | null): string | null | undefined {
  const type = baseOf(declared);
  if (type === 'json' || (decimalOf(type)?.precision ?? 0) > SQL_DIGITS_MAX) return undefined;
  if (text === null) return declared.endsWith('?') ? null : undefined;
  const value = converterOf(type).convert(text);
  return typeof value === 'bigint' && BigInt.asIntN(64, value) !== value ? undefined : cellText(value);
}

function baseOf(declared: InputColumnType): ColumnType {
  return declared.replace('?', '') as ColumnType;
}

function valuesFit(
  declared: ColumnType,
  { type, tree }: FileColumn,
  chunks: readonly ColumnMetaData[] | undefined,
): Fit {
  if (typeof type !== 'string') return 'none';
  const sureIf = (holds: boolean | undefined): Fit => (holds === true ? 'sure' : 'none');
  const bits = integerBits(type) ?? Infinity;
  const digits = exactDigits(type) ?? { whole: Infinity, scale: 0 };
  const isSafe = bits <= 53 || (bits <= 64 && chunks?.every(hasSafeBounds) === true);
  if (declared === 'bigint') return sureIf(isSafe || bits < 64);
  if (declared === 'integer') return isSafe ? 'sure' : bits < 64 ? 'tested' : 'none';
  if (declared === 'number') {
    if (type === 'FLOAT' || type === 'DOUBLE') return 'tested';
    // DuckDB's cast of a wider decimal may miss the nearest double.
    return sureIf(isSafe || digits.whole + digits.scale <= DOUBLE_DIGITS);
  }
  if (declared === 'timestamp' || declared === 'utc-timestamp') {
    if (type !== 'TIMESTAMPTZ' && !(type === 'TIMESTAMP' && declared === 'utc-timestamp')) return 'none';
    const meaning = meaningOf(tree.element);
    return 'digits' in meaning && meaning.digits === 3 ? 'sure' : 'tested';
  }
  const decimal = decimalOf(declared);
  if (decimal === undefined) return sureIf(HELD[declared]?.includes(type));
  const { precision, scale } = decimal;
  return sureIf(precision <= SQL_DIGITS_MAX && digits.scale <= scale && digits.whole <= precision - scale);
}

function hasSafeBounds({ statistics, num_values: count }: ColumnMetaData): boolean {
  const isSafe = (bound: unknown): boolean => typeof bound === 'bigint' && Number.isSafeInteger(Number(bound));
  return statistics?.null_count === count || (isSafe(statistics?.min_value) && isSafe(statistics?.max_value));
}
