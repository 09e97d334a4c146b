import type { Decimal } from '../values/decimal';
import type { TemporalValue } from '../values/times';

/** Value that each type of column gives to a row. */
export interface ColumnValues {
  string: string;
  integer: number;
  bigint: bigint;
  number: number;
  boolean: boolean;
  date: TemporalValue<'PlainDate'>;
  timestamp: Date;
  'utc-timestamp': Date;
  'timestamp-micros': TemporalValue<'Instant'>;
  'timestamp-nanos': TemporalValue<'Instant'>;
  'local-timestamp-micros': TemporalValue<'PlainDateTime'>;
  'local-timestamp-nanos': TemporalValue<'PlainDateTime'>;
  'time-micros': TemporalValue<'PlainTime'>;
  'time-nanos': TemporalValue<'PlainTime'>;
  binary: Uint8Array;
  json: unknown;
}

/** Type of a decimal column: the number of all digits, and of those after the point, as in `decimal(12,2)`. */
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
