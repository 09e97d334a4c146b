import type { Decimal } from '../values/decimal';
import type { TemporalValue } from '../values/times';

/** Value that each type of column gives to a row. Each type takes a value or its text. Every column of an output allows null. */
export interface ColumnValues {
  /** Text. A number, a boolean or a time becomes its text. */
  string: string;
  /** Whole number. `read` takes one below 2^53. */
  integer: number;
  /** Whole number, as a bigint in every row. Without this type, only an integer beyond ±(2^53 - 1) is a bigint. */
  bigint: bigint;
  /** Number whose digits a double holds. */
  number: number;
  /** `true`, `t`, `yes`, `y`, `1`, or their opposites. */
  boolean: boolean;
  /** Day such as `2026-01-31`, or midnight of that day. */
  date: TemporalValue<'PlainDate'>;
  /** Instant in milliseconds. Its text is ISO 8601 with a zone. */
  timestamp: Date;
  /** Instant in milliseconds. Text without a zone counts as UTC. */
  'utc-timestamp': Date;
  /** Instant in microseconds, with a zone. It takes several times as long to make as a `Date`. */
  'timestamp-micros': TemporalValue<'Instant'>;
  /** Instant in nanoseconds, with a zone. */
  'timestamp-nanos': TemporalValue<'Instant'>;
  /** Day and time without a zone, in microseconds. */
  'local-timestamp-micros': TemporalValue<'PlainDateTime'>;
  /** Day and time without a zone, in nanoseconds. */
  'local-timestamp-nanos': TemporalValue<'PlainDateTime'>;
  /** Time of day such as `08:30:00`, in microseconds. */
  'time-micros': TemporalValue<'PlainTime'>;
  /** Time of day, in nanoseconds. */
  'time-nanos': TemporalValue<'PlainTime'>;
  /** Bytes, or their base64. */
  binary: Uint8Array;
  /** Any JSON data. */
  json: unknown;
}

/** Type of a decimal column: the number of all digits, at most 76, and of those after the point, as in `decimal(12,2)`. */
export type DecimalType = `decimal(${number},${number})`;

/**
 * Type of a column, in `read` and in `write`. A `date` is a day. A `timestamp` is an instant in milliseconds, whose text must have a zone;
 * the text of a `utc-timestamp` counts as UTC without one. A `local` time has no zone, and a `time` is a time of day.
 */
export type ColumnType = keyof ColumnValues | DecimalType;

/** Value that a column of a type gives to a row. */
export type ValueOf<Type> = Type extends keyof ColumnValues ? ColumnValues[Type] : Decimal;

/** Maximum precision of a decimal column. It is that of Arrow's widest decimal. */
export const PRECISION_MAX = 76;

const NAMED_TYPES: readonly (keyof ColumnValues)[] = [
  'string',
  'integer',
  'bigint',
  'number',
  'boolean',
  'date',
  'timestamp',
  'utc-timestamp',
  'timestamp-micros',
  'timestamp-nanos',
  'local-timestamp-micros',
  'local-timestamp-nanos',
  'time-micros',
  'time-nanos',
  'binary',
  'json',
];

/** All types, for an error message. */
export const COLUMN_TYPES_TEXT = `${NAMED_TYPES.join(', ')}, or a decimal such as decimal(12,2), with 12 digits of which 2 follow the point`;

export function isColumnType(type: unknown): type is ColumnType {
  return typeof type === 'string' && ((NAMED_TYPES as string[]).includes(type) || decimalOf(type) !== undefined);
}

/** Returns the digits of a decimal type; undefined for any other text. */
export function decimalOf(type: string): { readonly precision: number; readonly scale: number } | undefined {
  const match = /^decimal\(([1-9]\d?), ?(\d\d?)\)$/.exec(type);
  const precision = Number(match?.[1]);
  const scale = Number(match?.[2]);
  return precision <= PRECISION_MAX && scale <= precision ? { precision, scale } : undefined;
}
