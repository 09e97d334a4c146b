// Values of Parquet columns as user code sees them. The rows of a pipeline have a class for each decimal and time. The `data` of a job has
// ISO 8601 text for times, and numbers for the decimal columns that fit them.
import { isUtf8 } from 'node:buffer';
import type { SchemaElement } from 'hyparquet' with { 'resolution-mode': 'import' };
import { narrowIntegers } from '@synod/kernel';
import type { ColumnType } from '../../cells/column-types';
import { Decimal } from '../../values/decimal';
import { narrowed, parseJson } from '../../values/exact-json';
import { dayAt, instantAt, localTimeAt, timeOfDayAt } from '../../values/times';
import { parseJsonCell } from '../json-numbers';
import type { Annotation, FileReading } from '../projection';
import type { Library } from './library';
import { type Meaning, meaningOf, type TimeMeaning } from './meaning';
import { dates, timesOfDay, timestamp, timestamps } from './times';

export type Column = ArrayLike<unknown>;
type ConvertAll = (column: never) => Column;
/** Physical values of a column of times. A timestamp of the type INT96 is a bigint of 96 bits. */
type Units = BigInt64Array | Int32Array | readonly bigint[];

/** Julian day of 1970-01-01, from which the timestamps of type INT96 are converted. */
const JULIAN_EPOCH = 2_440_588n;
/** Number of decimal digits that survive the way through a double. */
export const DOUBLE_DIGITS = 15;
const DATE_MS_MAX = 8.64e15;
const TIME_AT = { instant: instantAt, 'local time': localTimeAt, 'time of day': timeOfDayAt } as const;
const ANNOTATIONS: Readonly<Partial<Record<Meaning['kind'], Annotation>>> = {
  instant: 'timestamp',
  'local time': 'local timestamp',
  'time of day': 'time of day',
  day: 'day',
  decimal: 'decimal',
  json: 'JSON text',
};

export interface LeafType {
  readonly element: SchemaElement;
  /** Decoder of a value's bytes, if the column holds text. */
  readonly text: ((bytes: Buffer, start: number, end: number) => string) | undefined;
  /** Turns physical values into those that user code sees. Numbers stay in a typed array. */
  readonly convert: (column: Column) => Column;
  /** Whether the values are objects that user code can change. Two rows must not share them. */
  readonly mutable: boolean;
}

/** @param declared type that `read` will give to the values */
export function leafType(
  library: Library,
  element: SchemaElement,
  reading: FileReading,
  declared?: ColumnType,
): LeafType {
  const meaning = meaningOf(element);
  const { kind } = meaning;
  const { invalidUtf8, stage, annotate } = reading;
  const text = (bytes: Buffer, start: number, end: number): string => {
    const decoded = bytes.toString(undefined, start, end);
    if (!decoded.includes('\ufffd') || invalidUtf8 === 'replace' || isUtf8(bytes.subarray(start, end))) return decoded;
    throw new Error("a string is not valid UTF-8; set input.invalidUtf8 to 'replace'");
  };
  const direct = declared && declaredValues(element, meaning, declared);
  const plain = direct ?? (stage && rowValues(element, meaning)) ?? dataValues(library, element, meaning);
  const convert = annotate === undefined ? plain : annotated(plain, element, annotate);
  return {
    element,
    text: kind === 'text' || kind === 'json' ? text : undefined,
    convert: (column) => (column.length === 0 ? [] : convert(column as never)),
    mutable:
      kind === 'bytes' || kind === 'json' || kind === 'geometry' || (direct !== undefined && 'digits' in meaning),
  };
}

/** Returns a conversion whose values pass through `annotate`, if their type has an annotation. */
function annotated(
  convert: ConvertAll,
  element: SchemaElement,
  annotate: NonNullable<FileReading['annotate']>,
): ConvertAll {
  const { kind } = meaningOf(element);
  const annotation = ANNOTATIONS[kind] ?? (element.type === 'INT64' ? 'int64' : undefined);
  if (annotation === undefined) return convert;
  return (column) => mapped(kind === 'json' ? column : convert(column), (value) => annotate(annotation, value));
}

/** Returns a conversion that gives the values of a declared type at once, if a `Decimal` or an instant in between would be wasted. */
function declaredValues(element: SchemaElement, meaning: Meaning, declared: ColumnType): ConvertAll | undefined {
  if (meaning.kind === 'decimal')
    return declared === 'number' && meaning.precision <= DOUBLE_DIGITS ? decimalNumbers(meaning.scale) : undefined;
  if (meaning.kind !== 'instant' && meaning.kind !== 'local time') return undefined;
  const givesDates = declared === 'utc-timestamp' || (declared === 'timestamp' && meaning.kind === 'instant');
  return givesDates ? (column: Units) => datesOf(unitsOf(column, element), meaning) : undefined;
}

/** A time that no `Date` holds keeps its class, so that the converter refuses its record. */
function datesOf(column: BigInt64Array | bigint[], { kind, digits }: TimeMeaning): unknown[] {
  const perMs = 10 ** (digits - 3);
  const units = (column instanceof BigInt64Array && smallIntegers(column)) || column;
  return mapped(units, (count: number | bigint) => {
    const isWhole = typeof count === 'number' ? count % perMs === 0 : count % BigInt(perMs) === 0n;
    const ms = typeof count === 'number' ? count / perMs : Number(count / BigInt(perMs));
    if (isWhole && Math.abs(ms) <= DATE_MS_MAX) return new Date(ms);
    return TIME_AT[kind](BigInt(count) * 10n ** BigInt(9 - digits));
  });
}

/** Returns the conversion for the rows of a pipeline, if it differs from that for a job. */
function rowValues(element: SchemaElement, meaning: Meaning): ConvertAll | undefined {
  if (meaning.kind === 'decimal') return decimals(meaning.scale);
  if (meaning.kind === 'day') return each(dayAt);
  if (meaning.kind === 'json') return each(parseJsonCell);
  if (!('digits' in meaning)) return undefined;
  const timeAt = TIME_AT[meaning.kind];
  const unitNanos = 10n ** BigInt(9 - meaning.digits);
  return (column: Units) => mapped(unitsOf(column, element), (units: bigint) => timeAt(units * unitNanos));
}

/** Returns the conversion for the `data` of a job. */
function dataValues({ parsers, parseFloat16 }: Library, element: SchemaElement, meaning: Meaning): ConvertAll {
  switch (meaning.kind) {
    case 'boolean':
    case 'text':
    case 'null':
      return unchanged;
    case 'float':
      return meaning.bits === 16 ? each(parseFloat16) : unchanged;
    case 'integer':
      if (element.type === 'INT64') return (column) => wideIntegers(column, meaning);
      return meaning.isSigned ? unchanged : (column: Int32Array) => new Uint32Array(column);
    case 'decimal':
      if (meaning.precision <= DOUBLE_DIGITS) return decimalNumbers(meaning.scale);
      return meaning.scale === 0 ? wholeDecimals : decimals(meaning.scale);
    case 'day':
      return dates;
    case 'instant':
    case 'local time':
    case 'time of day':
      return (column: Units) => timeTexts(unitsOf(column, element), meaning);
    case 'json':
      return each(parseJson);
    case 'uuid':
      return each((bytes: Uint8Array) => parsers.uuidFromBytes(bytes));
    case 'geometry':
      return each((bytes: Uint8Array) => parsers.geometryFromBytes(bytes));
    case 'bytes':
      return each((bytes: Uint8Array) => bytes.slice());
  }
}

function each(convert: (value: never) => unknown): ConvertAll {
  return (column) => mapped(column, convert);
}

function mapped(column: Column, convert: (value: never) => unknown): unknown[] {
  const values = new Array<unknown>(column.length);
  for (let at = 0; at < values.length; at++) values[at] = convert(column[at] as never);
  return values;
}

function unchanged(column: Column): Column {
  return column;
}

function wideIntegers(column: BigInt64Array, { isSigned }: { readonly isSigned: boolean }): Column {
  const small = smallIntegers(column);
  if (small !== undefined && (isSigned || !small.some((number) => number < 0))) return small;
  return mapped(isSigned ? column : new BigUint64Array(column), narrowed);
}

/** Returns times as counts of their unit since 1970, or since midnight. */
function unitsOf(column: Units, { type }: SchemaElement): BigInt64Array | bigint[] {
  if (column instanceof BigInt64Array) return column;
  if (column instanceof Int32Array) return BigInt64Array.from(column, (units) => BigInt(units));
  if (type !== 'INT96') return new BigInt64Array(column);
  const nanos = column.map((it) => ((it >> 64n) - JULIAN_EPOCH) * 86_400_000_000_000n + BigInt.asIntN(64, it));
  return nanos.every((it) => BigInt.asIntN(64, it) === it) ? new BigInt64Array(nanos) : nanos;
}

function timeTexts(units: BigInt64Array | bigint[], { kind, digits }: TimeMeaning): string[] {
  const zone = kind === 'instant' ? 'Z' : '';
  if (Array.isArray(units)) return units.map((it) => timestamp(it, digits, zone));
  return kind === 'time of day' ? timesOfDay(units, digits) : timestamps(units, digits, zone);
}

function decimals(scale: number): ConvertAll {
  return (column: Column) => {
    const units = unscaled(column);
    const values = new Array<Decimal>(units.length);
    for (let at = 0; at < values.length; at++) values[at] = Decimal.ofUnits(units[at]!, scale);
    return values;
  };
}

/** Returns the conversion for a decimal column of which a double holds all digits. */
function decimalNumbers(scale: number): ConvertAll {
  const factor = Number(`1e${scale}`);
  return (column: Column) => {
    const units = unscaled(column);
    const numbers = new Float64Array(units.length);
    for (let at = 0; at < numbers.length; at++) numbers[at] = Number(units[at]) / factor;
    return numbers;
  };
}

function wholeDecimals(column: Column): Column {
  const values = mapped(unscaled(column), (units: number | bigint) => narrowed(BigInt(units)));
  return values.every((value) => typeof value === 'number') ? new Float64Array(values) : values;
}

/** Returns the digits of decimals as integers. */
function unscaled(column: Column): ArrayLike<number | bigint> {
  if (column instanceof BigInt64Array) return smallIntegers(column) ?? column;
  return column instanceof Int32Array ? column : (mapped(column, bigEndian) as (number | bigint)[]);
}

/** Converts 64-bit integers without creating bigints. Returns undefined if one of them is not safe. */
function smallIntegers(column: BigInt64Array): Int32Array | Float64Array | undefined {
  // V8 stores a number of 32 bits in a row without allocating.
  return narrowIntegers(column) ?? safeIntegers(new Int32Array(column.buffer, column.byteOffset, 2 * column.length));
}

function safeIntegers(halves: Int32Array): Float64Array | undefined {
  const numbers = new Float64Array(halves.length / 2);
  for (let at = 0; at < numbers.length; at++) {
    const number = halves[2 * at + 1]! * 2 ** 32 + (halves[2 * at]! >>> 0);
    if (Math.abs(number) > Number.MAX_SAFE_INTEGER) return undefined;
    numbers[at] = number;
  }
  return numbers;
}

function bigEndian(bytes: Uint8Array): number | bigint {
  let number = ((bytes[0] ?? 0) << 24) >> 24;
  for (let at = 1; at < bytes.length; at++) number = number * 256 + bytes[at]!;
  if (Math.abs(number) < 2 ** 52) return number;
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x0${Buffer.from(bytes).toString('hex')}`));
}
