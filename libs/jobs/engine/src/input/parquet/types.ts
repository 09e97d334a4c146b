// Values of Parquet columns as user code sees them. Source: the Apache Parquet format, `LogicalTypes.md`.
import { isUtf8 } from 'node:buffer';
import type { SchemaElement } from 'hyparquet' with { 'resolution-mode': 'import' };
import { narrowIntegers } from '@synod/kernel';
import type { Reading } from '../../settings/reading';
import { narrowed, parseJson } from '../../values/exact-json';
import type { Annotation, FileReading } from '../projection';
import type { Library } from './library';
import { dates, timesOfDay, timestamp, timestamps } from './times';

export type Column = ArrayLike<unknown>;
type Convert = (value: never) => unknown;
type ConvertAll = (column: never) => Column;

/** Julian day of 1970-01-01, from which the timestamps of type INT96 are converted. */
const JULIAN_EPOCH = 2_440_588n;
const DIGITS = { MILLIS: 3, MICROS: 6, NANOS: 9 } as const;
/** Number of decimal digits that survive the way through a double. */
const DOUBLE_DIGITS = 15;
const TEXT_KINDS = ['UTF8', 'STRING', 'ENUM', 'JSON'];

export interface LeafType {
  readonly element: SchemaElement;
  /** Decoder of a value's bytes, if the column holds text. */
  readonly text: ((bytes: Buffer, start: number, end: number) => string) | undefined;
  /** Turns physical values into those that user code sees. Numbers stay in a typed array. */
  readonly convert: (column: Column) => Column;
  /** Whether the values are objects, which two rows must not share. */
  readonly mutable: boolean;
}

/** Returns the annotation of a field, in its older or its newer form. */
export function kindOf({ converted_type, logical_type }: SchemaElement): string | undefined {
  return converted_type ?? logical_type?.type;
}

export function leafType(library: Library, element: SchemaElement, invalidUtf8: Reading['invalidUtf8']): LeafType {
  const kind = kindOf(element) ?? '';
  const text = (bytes: Buffer, start: number, end: number): string => {
    const decoded = bytes.toString(undefined, start, end);
    if (!decoded.includes('\ufffd') || invalidUtf8 === 'replace' || isUtf8(bytes.subarray(start, end))) return decoded;
    throw new Error("a string is not valid UTF-8; set input.invalidUtf8 to 'replace'");
  };
  const isBytes = element.type?.endsWith('BYTE_ARRAY') === true;
  const convert = decimalsOf(element) ?? (isBytes ? bytesOf(library, kind) : (timesOf(element) ?? numbersOf(element)));
  return {
    element,
    text: TEXT_KINDS.includes(kind) ? text : undefined,
    convert: (column) => (column.length === 0 ? [] : convert(column as never)),
    mutable: isBytes && !['UTF8', 'STRING', 'ENUM', 'UUID', 'FLOAT16', 'DECIMAL'].includes(kind),
  };
}

/** Returns a type whose values pass through `annotate`, if the reader has that function. */
export function annotated(type: LeafType, { annotate }: FileReading): LeafType {
  const annotation = annotationOf(type.element);
  if (annotate === undefined || annotation === undefined) return type;
  const convert = annotation === 'JSON text' ? unchanged : type.convert;
  return { ...type, convert: (column) => Array.from(convert(column), (value) => annotate(annotation, value)) };
}

function annotationOf(element: SchemaElement): Annotation | undefined {
  const { type, logical_type: logical } = element;
  const kind = kindOf(element) ?? '';
  if (logical?.type === 'TIMESTAMP' && !logical.isAdjustedToUTC) return 'local timestamp';
  if (type === 'INT96' || kind.startsWith('TIMESTAMP')) return 'timestamp';
  if (kind.startsWith('TIME')) return 'time of day';
  if (kind === 'JSON') return 'JSON text';
  if (kind === 'DATE') return 'day';
  if (kind === 'DECIMAL') return 'decimal';
  return type === 'INT64' ? 'int64' : undefined;
}

function each(convert: Convert): (column: Column) => Column {
  return (column) => Array.from(column, (value) => convert(value as never));
}

function unchanged(column: Column): Column {
  return column;
}

function bytesOf({ parsers, parseFloat16 }: Library, kind: string): ConvertAll {
  if (kind === 'JSON') return each(parseJson);
  if (kind === 'UUID') return each((bytes: Uint8Array) => parsers.uuidFromBytes(bytes));
  if (kind === 'FLOAT16') return each(parseFloat16);
  if (kind === 'GEOMETRY' || kind === 'GEOGRAPHY') return each((bytes: Uint8Array) => parsers.geometryFromBytes(bytes));
  return TEXT_KINDS.includes(kind) ? unchanged : each((bytes: Uint8Array) => bytes.slice());
}

function numbersOf({ type, converted_type: converted = 'INT_64', logical_type: logical }: SchemaElement): ConvertAll {
  const unsigned = converted.startsWith('UINT') || (logical?.type === 'INTEGER' && !logical.isSigned);
  if (type === 'INT32' && unsigned) return (column: Int32Array) => new Uint32Array(column);
  if (type !== 'INT64') return unchanged;
  return (column: BigInt64Array) => {
    const small = smallIntegers(column);
    if (small !== undefined && !(unsigned && small.some((number) => number < 0))) return small;
    return Array.from(unsigned ? new BigUint64Array(column) : column, narrowed);
  };
}

function timesOf({ type, converted_type: converted, logical_type: logical }: SchemaElement): ConvertAll | undefined {
  if (type === 'INT96') return julianTimes;
  if (type === 'INT32' && (logical?.type === 'DATE' || converted === 'DATE')) return dates;
  const newer = logical?.type === 'TIMESTAMP' || logical?.type === 'TIME' ? logical : undefined;
  const [kind, unit] = newer ? [newer.type, newer.unit] : (converted ?? '').split('_');
  const digits = DIGITS[unit as keyof typeof DIGITS];
  const zone = newer?.isAdjustedToUTC === false ? '' : 'Z';
  const wide = (column: BigInt64Array | Int32Array): BigInt64Array =>
    column instanceof BigInt64Array ? column : BigInt64Array.from(column, (units) => BigInt(units));
  if (kind === 'TIMESTAMP') return (column) => timestamps(wide(column), digits, zone);
  return kind === 'TIME' ? (column) => timesOfDay(wide(column), digits) : undefined;
}

function julianTimes(column: readonly bigint[]): string[] {
  const nanos = column.map((it) => ((it >> 64n) - JULIAN_EPOCH) * 86_400_000_000_000n + BigInt.asUintN(64, it));
  if (nanos.every((it) => BigInt.asIntN(64, it) === it)) return timestamps(new BigInt64Array(nanos), 9, 'Z');
  return nanos.map((it) => timestamp(it, 9, 'Z'));
}

function decimalsOf(element: SchemaElement): ConvertAll | undefined {
  const { logical_type: logical } = element;
  if (logical?.type !== 'DECIMAL' && element.converted_type !== 'DECIMAL') return undefined;
  const { precision = Infinity, scale = 0 } = logical?.type === 'DECIMAL' ? logical : element;
  const convert = decimal(precision, scale);
  return (column: Column) => {
    const stored = (column instanceof BigInt64Array && smallIntegers(column)) || column;
    const values = new Array<unknown>(stored.length);
    for (let at = 0; at < values.length; at++) values[at] = convert(stored[at] as never);
    return values.every((value) => typeof value === 'number') ? new Float64Array(values) : values;
  };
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

/** A decimal is a number if a double holds all its digits. Otherwise it is a bigint if its type has no fraction, or else its text. */
function decimal(precision: number, scale: number): Convert {
  const factor = Number(`1e${scale}`);
  return (stored: number | bigint | Uint8Array) => {
    const unscaled = typeof stored === 'object' ? bigEndian(stored) : stored;
    if (scale === 0) return narrowed(BigInt(unscaled));
    const number = Number(unscaled);
    if (precision <= DOUBLE_DIGITS || (Math.abs(number) < 10 ** DOUBLE_DIGITS && scale <= 22)) return number / factor;
    const digits = String(unscaled)
      .replace('-', '')
      .padStart(scale + 1, '0');
    const text = `${number < 0 ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
    return digits.replace(/^0+|0+$/g, '').length <= DOUBLE_DIGITS ? Number(text) : text;
  };
}

function bigEndian(bytes: Uint8Array): number | bigint {
  let number = ((bytes[0] ?? 0) << 24) >> 24;
  for (let at = 1; at < bytes.length; at++) number = number * 256 + bytes[at]!;
  if (Math.abs(number) < 2 ** 52) return number;
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x0${Buffer.from(bytes).toString('hex')}`));
}
