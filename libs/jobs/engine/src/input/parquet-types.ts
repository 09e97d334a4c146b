// Values of Parquet columns as user code sees them. hyparquet would round decimals and cut timestamps to milliseconds, so it decodes only
// the physical values of these types.
import type { SchemaElement, SchemaTree } from 'hyparquet' with { 'resolution-mode': 'import' };
import { badInput } from '../tasks/failure';
import { narrowed, parseJson } from './exact-json';

export type Column = ArrayLike<unknown>;
type Convert = (value: never) => unknown;

const DAY_MS = 86_400_000;
/** Julian day of 1970-01-01, from which the timestamps of type INT96 are converted. */
const JULIAN_EPOCH = 2_440_588n;
const DIGITS = { MILLIS: 3, MICROS: 6, NANOS: 9 } as const;
/** Number of decimal digits that survive the way through a double. */
const DOUBLE_DIGITS = 15;

/** Returns a schema without the annotations that `columnConverter` interprets itself. */
export function rawSchema(schema: readonly SchemaElement[]): SchemaElement[] {
  return schema.map((element) => {
    const { converted_type, logical_type, ...physical } = element;
    if (logical_type?.type === 'ENUM' || converted_type === 'ENUM' || isJson(element))
      return { ...physical, converted_type: 'UTF8' };
    // Any annotation keeps hyparquet from converting INT96.
    if (element.type === 'INT96') return { ...physical, converted_type: 'INT_64' };
    return element.type !== undefined && annotated(element) !== undefined ? physical : element;
  });
}

/** Returns the function that converts a decoded column. @throws {AttemptError} if the column has a type that cannot be read */
export function columnConverter(file: string, tree: SchemaTree): (column: Column) => Column {
  const convert = converterOf(file, tree);
  if (convert === undefined) return (column) => column;
  const plainIntegers = tree.element.type === 'INT64' && annotated(tree.element) === undefined;
  return (column) => {
    if (plainIntegers && column instanceof BigInt64Array) return smallIntegers(column) ?? Array.from(column, narrowed);
    const values = Array.isArray(column) ? column : Array.from(column);
    return values.map((value) => orNull(convert, value));
  };
}

/** Converts 64-bit integers without creating bigints. Returns undefined if one of them is not safe. */
function smallIntegers(column: BigInt64Array): Int32Array | Float64Array | undefined {
  const halves = new Int32Array(column.buffer, column.byteOffset, 2 * column.length);
  return lowHalves(halves) ?? safeIntegers(halves);
}

/** Returns the integers if all fit into 32 bits. V8 stores such a number in a row without allocating. */
function lowHalves(halves: Int32Array): Int32Array | undefined {
  const numbers = new Int32Array(halves.length / 2);
  for (let at = 0; at < numbers.length; at++) {
    const low = halves[2 * at]!;
    if (halves[2 * at + 1] !== low >> 31) return undefined;
    numbers[at] = low;
  }
  return numbers;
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

function orNull(convert: Convert | undefined, value: unknown): unknown {
  return value === null || value === undefined ? null : convert === undefined ? value : convert(value as never);
}

/** Returns the conversion of a value that is not null, or undefined if the decoded value is right as it is. */
function converterOf(file: string, tree: SchemaTree): Convert | undefined {
  const one = elementConverter(file, tree);
  return tree.element.repetition_type === 'REPEATED' ? listOf(one) : one;
}

function listOf(convert: Convert | undefined): Convert {
  return (values: unknown[]) => Array.from(values, (value) => orNull(convert, value));
}

function elementConverter(file: string, { element, children, path }: SchemaTree): Convert | undefined {
  const kind = element.converted_type ?? element.logical_type?.type;
  if (kind === 'INTERVAL' || kind === 'BSON' || kind === 'VARIANT') {
    throw badInput(
      `the column ${JSON.stringify(path.join('.'))} of ${file} has the type ${kind}, which is not read; name the other columns in input.columns`,
    );
  }
  if (children.length === 0) return annotated(element) ?? (element.type === 'INT64' ? narrowed : undefined);
  const [repeated] = children as [SchemaTree];
  if (kind === 'LIST') {
    return listOf(
      repeated.children.length === 1 ? converterOf(file, repeated.children[0]!) : elementConverter(file, repeated),
    );
  }
  if (kind === 'MAP' && repeated.children.length === 2) {
    const [key, value] = repeated.children as [SchemaTree, SchemaTree];
    if (annotated(key.element) !== undefined) {
      throw badInput(
        `the map ${JSON.stringify(path.join('.'))} of ${file} has keys that are not text or integers; name the other columns in input.columns`,
      );
    }
    const convert = converterOf(file, value);
    return (map: object) => Object.fromEntries(Object.entries(map).map(([name, it]) => [name, orNull(convert, it)]));
  }
  const fields = children.map((child) => [child.element.name, converterOf(file, child)] as const);
  return (struct: Record<string, unknown>) =>
    Object.fromEntries(fields.map(([name, convert]) => [name, orNull(convert, struct[name])]));
}

/** Reports whether a column of bytes holds strings, and nothing else. */
export function isText({ converted_type, logical_type }: SchemaElement): boolean {
  const kinds = [converted_type, logical_type?.type].filter((kind) => kind !== undefined);
  return kinds.length > 0 && kinds.every((kind) => kind === 'UTF8' || kind === 'STRING' || kind === 'ENUM');
}

function isJson({ converted_type, logical_type }: SchemaElement): boolean {
  return converted_type === 'JSON' || logical_type?.type === 'JSON';
}

/** Returns the conversion of a physical value for the annotations that hyparquet must not interpret. */
function annotated(element: SchemaElement): Convert | undefined {
  const { type, converted_type: converted, logical_type: logical } = element;
  if (isJson(element)) return parseJson;
  if (type === 'INT96')
    return (it: bigint) =>
      timestamp(((it >> 64n) - JULIAN_EPOCH) * 86_400_000_000_000n + BigInt.asUintN(64, it), 9, 'Z');
  if (logical?.type === 'DECIMAL') return decimal(logical.precision, logical.scale);
  if (converted === 'DECIMAL') return decimal(element.precision ?? Infinity, element.scale ?? 0);
  if (logical?.type === 'DATE' || converted === 'DATE')
    return (days: number) => isoText(days * DAY_MS).replace(/T.*/, '');
  if (logical?.type === 'TIMESTAMP')
    return (it: bigint) => timestamp(it, DIGITS[logical.unit], logical.isAdjustedToUTC ? 'Z' : '');
  if (logical?.type === 'TIME') return (it: bigint | number) => timeOfDay(it, DIGITS[logical.unit]);
  const [, kind, unit] = /^(TIME|TIMESTAMP)_(MILLIS|MICROS)$/.exec(converted ?? '') ?? [];
  const digits = unit === 'MILLIS' ? 3 : 6;
  if (kind === 'TIMESTAMP') return (it: bigint) => timestamp(it, digits, 'Z');
  return kind === 'TIME' ? (it: bigint | number) => timeOfDay(it, digits) : undefined;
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

function bigEndian(bytes: Uint8Array): bigint {
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x0${Buffer.from(bytes).toString('hex')}`));
}

/** Returns a time in ISO 8601, with all digits of its fraction. @param digits decimal digits of the unit below a second */
function timestamp(units: bigint, digits: number, zone: 'Z' | ''): string {
  const perSecond = 10n ** BigInt(digits);
  const fraction = ((units % perSecond) + perSecond) % perSecond;
  const seconds = isoText(Number((units - fraction) / perSecond) * 1_000);
  if (!seconds.endsWith('Z')) return seconds;
  return `${seconds.slice(0, -5)}.${String(fraction).padStart(digits, '0')}${zone}`;
}

function timeOfDay(units: bigint | number, digits: number): string {
  const text = timestamp(BigInt(units), digits, '');
  return text.startsWith('1970-01-02') ? `24${text.slice(13)}` : text.slice(11);
}

/** DuckDB and PostgreSQL store an infinite date as the largest value of the type, which lies beyond the range of `Date`. */
function isoText(ms: number): string {
  return Math.abs(ms) <= 8.64e15 ? new Date(ms).toISOString() : ms > 0 ? 'infinity' : '-infinity';
}
