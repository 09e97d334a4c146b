// The one way from a cell to the value of its column, for `read`, `write`, SQL and imports. A cell is text, or a value of any type.
// Invariant `cells-convert-exactly`: a conversion gives the same value or nothing. It never rounds, and never guesses a zone.
import { types } from 'node:util';
import { fitsNumber, isDecimal as isDecimalText, type ParsedTime, parseTime } from '@synod/records';
import { Decimal, exactNumber, isDecimal, parseDecimal, withScale } from '../values/decimal';
import {
  DAY_MS,
  dayAt,
  exactDate,
  instantAt,
  localTimeAt,
  MS_NANOS,
  nanosOf,
  type Time,
  timeKindOf,
  timeOfDayAt,
  timeText,
} from '../values/times';
import { type ColumnType, type ColumnValues, decimalOf } from './column-types';

export interface Converter<Value = unknown> {
  /** Description of the cells that the type takes, as in "the column needs …". */
  readonly expected: string;
  /** Returns the value of a cell; undefined if the column cannot hold it exactly, and for null. */
  readonly convert: (cell: unknown) => Value | undefined;
}

/** Whole number in plain digits. A spreadsheet writes a long id as 1.23457E+11, which is no longer that id. */
const WHOLE = /^([+-]?\d+)(?:\.0+)?$/;
/** Length up to which a double holds all digits of a text without an exponent. */
const SHORT_NUMBER = 15;
const SHORT_PLAIN = /^-?\d+(?:\.\d+)?$/;
const FINER = "for finer digits, use 'timestamp-nanos'";
const NO_ZONE = "without a zone, use 'local-timestamp-micros' or 'utc-timestamp'";

const CONVERTERS: { readonly [Type in keyof ColumnValues]: Converter<ColumnValues[Type]> } = {
  string: { expected: 'text', convert: cellText },
  integer: { expected: "a whole number within ±2^53 (for larger ones, use 'bigint')", convert: toInteger },
  bigint: { expected: 'a whole number', convert: toBigint },
  number: { expected: "a number that a double can hold (for more digits, use 'decimal(38,9)')", convert: toNumber },
  boolean: { expected: 'true or false', convert: toBoolean },
  date: { expected: 'a day such as 2026-01-31', convert: toDay },
  timestamp: {
    expected: `a time such as 2026-01-31T12:00:00.000Z (${NO_ZONE}; ${FINER})`,
    convert: (cell) => toDate(cell, 'refused'),
  },
  'utc-timestamp': {
    expected: `a time such as 2026-01-31 12:00:00.000 (${FINER})`,
    convert: (cell) => toDate(cell, 'utc'),
  },
  'timestamp-micros': within(1_000n, `a time such as 2026-01-31T12:00:00.000000Z (${NO_ZONE}; ${FINER})`, toInstant),
  'timestamp-nanos': within(1n, `a time such as 2026-01-31T12:00:00.000000000Z (${NO_ZONE})`, toInstant),
  'local-timestamp-micros': within(1_000n, 'a time without a zone, such as 2026-01-31T12:00:00.000000', toLocalTime),
  'local-timestamp-nanos': within(1n, 'a time without a zone, such as 2026-01-31T12:00:00.000000000', toLocalTime),
  'time-micros': within(1_000n, 'a time of day such as 12:00:00.000000', toTimeOfDay),
  'time-nanos': within(1n, 'a time of day such as 12:00:00.000000000', toTimeOfDay),
  binary: { expected: 'bytes, or their text in base64', convert: toBytes },
  json: { expected: 'JSON data', convert: (cell) => cell ?? undefined },
};

/** Returns the converter of a type. The type `json` takes each value as it is, so the reader of a text file must parse such a cell. */
export function converterOf<Type extends keyof ColumnValues>(type: Type): Converter<ColumnValues[Type]>;
export function converterOf(type: ColumnType): Converter;
export function converterOf(type: ColumnType): Converter {
  const digits = decimalOf(type);
  return digits === undefined ? CONVERTERS[type as keyof ColumnValues] : decimalConverter(digits);
}

/** Returns the text from which the converter of a value's own type gives that value back; undefined for bytes, null and nested data. */
export function cellText(value: unknown): string | undefined {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return Number.isFinite(value) ? String(value) : undefined;
  if (typeof value === 'bigint' || typeof value === 'boolean' || isDecimal(value)) return value.toString();
  return timeKindOf(value) === undefined ? undefined : timeText(value as Time);
}

function toNumber(cell: unknown): number | undefined {
  if (typeof cell === 'number') return Number.isFinite(cell) ? cell : undefined;
  if (typeof cell === 'string') {
    if (cell.length <= SHORT_NUMBER && SHORT_PLAIN.test(cell)) return Number(cell);
    const text = cell.trim();
    return isDecimalText(text) && fitsNumber(text) ? Number(text) : undefined;
  }
  return typeof cell === 'bigint' || isDecimal(cell) ? exactNumber(Decimal.from(cell)) : undefined;
}

function toInteger(cell: unknown): number | undefined {
  const isQuick =
    typeof cell === 'number' || (typeof cell === 'string' && cell.length <= SHORT_NUMBER && SHORT_PLAIN.test(cell));
  const number = Number(isQuick ? cell : toBigint(cell));
  return Number.isSafeInteger(number) ? number : undefined;
}

function toBigint(cell: unknown): bigint | undefined {
  if (typeof cell === 'bigint') return cell;
  if (typeof cell === 'number') return Number.isSafeInteger(cell) ? BigInt(cell) : undefined;
  const digits =
    typeof cell === 'string' ? WHOLE.exec(cell.trim())?.[1] : isDecimal(cell) ? withScale(cell, 0)?.units : undefined;
  return digits === undefined ? undefined : BigInt(digits);
}

function decimalConverter({ precision, scale }: { precision: number; scale: number }): Converter<Decimal> {
  const bound = 10n ** BigInt(precision);
  const numberBound = Number(bound);
  return {
    expected: `a decimal with at most ${precision - scale} digits before the point, and ${scale} after it`,
    convert(cell) {
      const given = toDecimal(cell);
      const value = given && withScale(given, scale);
      if (value === undefined) return undefined;
      const { units } = value;
      const fits = typeof units === 'number' ? Math.abs(units) < numberBound : -bound < units && units < bound;
      return fits ? value : undefined;
    },
  };
}

function toDecimal(cell: unknown): Decimal | undefined {
  if (isDecimal(cell)) return cell;
  if (typeof cell === 'string') return parseDecimal(cell.trim());
  // A larger number may have lost digits on its way.
  const isExact = typeof cell === 'bigint' || (typeof cell === 'number' && Math.abs(cell) <= Number.MAX_SAFE_INTEGER);
  return isExact ? Decimal.from(cell) : undefined;
}

/** Takes the words that PostgreSQL reads, and writes. */
function toBoolean(cell: unknown): boolean | undefined {
  if (typeof cell === 'boolean') return cell;
  const text = cellText(cell)?.trim() ?? '';
  return /^(true|t|yes|y|1)$/i.test(text) ? true : /^(false|f|no|n|0)$/i.test(text) ? false : undefined;
}

function toBytes(cell: unknown): Uint8Array | undefined {
  if (typeof cell !== 'string') return types.isUint8Array(cell) ? cell : undefined;
  const text = cell.trim();
  const bytes = Buffer.from(text, 'base64');
  return bytes.toString('base64') === text ? new Uint8Array(bytes) : undefined;
}

/** Takes midnight too, in UTC or on a local clock, because collections and many exports have no other form for a day. */
function toDay(cell: unknown): Temporal.PlainDate | undefined {
  if (typeof cell === 'string') {
    const time = parseTime(cell.trim());
    const isMidnight = time?.isRounded === false && time.date.getTime() % DAY_MS === 0;
    // In 2026-01-31T19:00-05:00, the writer's day is not that of UTC.
    return isMidnight && (time.isDay || /^\s*\S+[T ]00:00/i.test(cell))
      ? dayAt(time.date.getTime() / DAY_MS)
      : undefined;
  }
  const kind = timeKindOf(cell);
  if (kind === 'day') return cell as Temporal.PlainDate;
  if (kind !== 'instant' && kind !== 'local time') return undefined;
  const nanos = nanosOf(cell as Time);
  const dayNanos = BigInt(DAY_MS) * MS_NANOS;
  return nanos % dayNanos === 0n ? dayAt(Number(nanos / dayNanos)) : undefined;
}

/** A day alone is midnight in UTC, as for `Date`. @param withoutZone meaning of a time of day that has no zone */
function toDate(cell: unknown, withoutZone: 'utc' | 'refused'): Date | undefined {
  if (typeof cell === 'string') {
    const time = parseTime(cell.trim());
    return time?.isRounded === false && (!time.lacksZone || withoutZone === 'utc') ? time.date : undefined;
  }
  const kind = timeKindOf(cell);
  if (kind === 'instant') return types.isDate(cell) ? cell : exactDate(cell as Temporal.Instant);
  if (kind !== 'day' && !(kind === 'local time' && withoutZone === 'utc')) return undefined;
  const nanos = nanosOf(cell as Time);
  return nanos % MS_NANOS === 0n ? new Date(Number(nanos / MS_NANOS)) : undefined;
}

function toInstant(cell: unknown): Temporal.Instant | undefined {
  if (cell instanceof Temporal.Instant) return cell;
  const kind = timeKindOf(cell);
  if (kind === 'instant' || kind === 'day') return instantAt(nanosOf(cell as Time));
  const time = parsed(cell);
  return time?.lacksZone === false ? instantAt(nanosIn(time)) : undefined;
}

function toLocalTime(cell: unknown): Temporal.PlainDateTime | undefined {
  const kind = timeKindOf(cell);
  if (kind === 'local time') return cell as Temporal.PlainDateTime;
  if (kind === 'day') return localTimeAt(nanosOf(cell as Time));
  const time = parsed(cell);
  return time !== undefined && (time.lacksZone || time.isDay) ? localTimeAt(nanosIn(time)) : undefined;
}

function toTimeOfDay(cell: unknown): Temporal.PlainTime | undefined {
  if (typeof cell !== 'string') return cell instanceof Temporal.PlainTime ? cell : undefined;
  const time = parsed(`1970-01-01T${cell.trim()}`);
  return time?.lacksZone === true && time.date.getTime() < DAY_MS ? timeOfDayAt(nanosIn(time)) : undefined;
}

/** Parses the text of a time that has no digits below a nanosecond. */
function parsed(cell: unknown): ParsedTime | undefined {
  const time = typeof cell === 'string' ? parseTime(cell.trim()) : undefined;
  return time !== undefined && !Number.isNaN(time.finerNanos) ? time : undefined;
}

function nanosIn({ date, finerNanos }: ParsedTime): bigint {
  return BigInt(date.getTime()) * MS_NANOS + BigInt(finerNanos);
}

/** Returns a converter that refuses a time with digits below its unit. */
function within<Value extends Time>(
  unitNanos: bigint,
  expected: string,
  toTime: (cell: unknown) => Value | undefined,
): Converter<Value> {
  const convert = (cell: unknown): Value | undefined => {
    const time = toTime(cell);
    return time !== undefined && nanosOf(time) % unitNanos === 0n ? time : undefined;
  };
  return { expected, convert: unitNanos === 1n ? toTime : convert };
}
