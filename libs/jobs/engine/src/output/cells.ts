import { types } from 'node:util';
import type { ColumnType } from '../api/table';
import { parseNumber } from '../settings/params';
import type { Column } from '../settings/table';
import { asJson, shown, strictText, toBuffer } from '../values/encoding';

/** Value in a row of a table. A date is ISO 8601 text, and nested data is a `JsonCell`. */
export type Cell = string | number | bigint | boolean | JsonCell | { readonly base64: string } | null;

export interface JsonCell {
  readonly json: string;
}

/** Converts a value for a column. Returns undefined if the column cannot hold the value exactly. */
type Conversion = (value: unknown) => Cell | undefined;

const DAY = /^\d{4}-\d\d-\d\d$/;
const INSTANT = /^\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d{1,3}0*)?)?(Z|[+-]\d\d:\d\d))?$/;

const COLUMN_TYPES: Readonly<Record<ColumnType, { readonly expected: string; readonly convert: Conversion }>> = {
  string: { expected: 'text', convert: toText },
  integer: { expected: 'a whole number of 64 bits', convert: toInteger },
  number: { expected: 'a finite number that a double can hold', convert: toNumber },
  boolean: { expected: 'true or false', convert: toBoolean },
  date: { expected: 'a day such as 2026-01-31, or a Date at midnight UTC', convert: toDay },
  timestamp: {
    expected:
      "a Date, or a time with a zone such as 2026-01-31T12:00:00.000Z (for others, use 'timestamp-micros' or 'local-timestamp-micros')",
    convert: toInstant,
  },
  json: { expected: 'JSON data', convert: (value) => ({ json: asJson(value) }) },
  binary: { expected: 'bytes, or their text in base64', convert: toBinary },
  'timestamp-micros': fineTime(6, 'Z'),
  'timestamp-nanos': fineTime(9, 'Z'),
  'local-timestamp-micros': fineTime(6, ''),
  'local-timestamp-nanos': fineTime(9, ''),
};

/** @throws {TypeError} unless a value is an object with fields */
export function checkRow(value: unknown): asserts value is Readonly<Record<string, unknown>> {
  if (Object.prototype.toString.call(value) !== '[object Object]')
    throw new TypeError(`the output is a table, so emit needs an object as value, not ${shown(value)}`);
}

/**
 * Returns a function that converts an emitted object into the cells of a row. A missing field gives an empty cell. The function throws for
 * a field that has no column, and for a value of the wrong type.
 */
export function cellsFor(columns: readonly Column[]): (row: unknown) => Cell[] {
  const names = new Set(columns.map(({ name }) => name));
  return (row) => {
    checkRow(row);
    for (const name in row) {
      if (!names.has(name) && row[name] !== undefined)
        throw new TypeError(`the output has no column ${shown(name)}; its columns are ${[...names].join(', ')}`);
    }
    // Every object inherits names such as `constructor`.
    const valueOf = (name: string): unknown => (name in {} && !Object.hasOwn(row, name) ? undefined : row[name]);
    return columns.map((column) => cellOf(valueOf(column.name), column));
  };
}

function cellOf(value: unknown, { name, type }: Column): Cell {
  if (value === undefined || value === null) return null;
  if (value === '' && type !== undefined && type !== 'string' && type !== 'json' && type !== 'binary') return null;
  const cell = type === undefined ? toAny(value) : COLUMN_TYPES[type].convert(value);
  if (cell !== undefined) return cell;
  const expected = type === undefined ? 'text, a finite number or JSON data' : COLUMN_TYPES[type].expected;
  throw new TypeError(`the column ${shown(name)} needs ${expected}, not ${shown(value)}`);
}

function toAny(value: unknown): Cell | undefined {
  if (typeof value === 'number') return toNumber(value);
  if (typeof value === 'bigint' || typeof value === 'boolean') return value;
  if (typeof value !== 'object' || types.isUint8Array(value) || types.isDate(value)) return toText(value);
  return { json: asJson(value) };
}

function toText(value: unknown): string | undefined {
  // JSON would escape a lone surrogate, and so hide it from the check of the encoded row.
  if (typeof value === 'string') return /\p{Surrogate}/u.test(value) ? toBuffer(value).toString() : value;
  if (typeof value === 'number') return toNumber(value)?.toString();
  if (typeof value === 'bigint' || typeof value === 'boolean') return String(value);
  return types.isUint8Array(value) ? strictText(value) : toInstant(value);
}

function toInteger(value: unknown): number | bigint | undefined {
  if (Number.isSafeInteger(value)) return value as number;
  const integer = typeof value === 'string' && /^[+-]?\d+$/.test(value) ? BigInt(value) : value;
  return typeof integer === 'bigint' && BigInt.asIntN(64, integer) === integer ? integer : undefined;
}

function toNumber(value: unknown): number | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? value : undefined;
  return typeof value === 'string' || typeof value === 'bigint' ? parseNumber(String(value)) : undefined;
}

function toBoolean(value: unknown): boolean | undefined {
  if (typeof value === 'boolean') return value;
  return typeof value === 'string' && /^(true|false)$/i.test(value) ? value.toLowerCase() === 'true' : undefined;
}

function toBinary(value: unknown): Cell | undefined {
  if (types.isUint8Array(value)) return { base64: Buffer.from(value).toString('base64') };
  return typeof value === 'string' && Buffer.from(value, 'base64').toString('base64') === value
    ? { base64: value }
    : undefined;
}

/** Returns the type of a time with more digits than a `Date` holds. */
function fineTime(digits: number, zone: 'Z' | ''): { expected: string; convert: Conversion } {
  const convert: Conversion = (value) => {
    const text = typeof value === 'string' ? value : (toInstant(value) ?? '');
    const fraction = (/:\d\d:\d\d\.(\d+)/.exec(text)?.[1] ?? '').replace(/0+$/, '');
    const seconds = toInstant(text.replace(/(?<=:\d\d:\d\d)\.\d+/, '') + (zone === '' && !DAY.test(text) ? 'Z' : ''));
    if (seconds === undefined || fraction.length > digits) return undefined;
    const time = `${seconds.slice(0, -4)}${fraction.padEnd(digits, '0')}${zone}`;
    const units = timeUnits(time);
    return BigInt.asIntN(64, units) === units ? time : undefined;
  };
  const example = `2026-01-31T12:00:00.${'0'.repeat(digits)}${zone}`;
  return {
    expected: `a time ${zone === '' ? 'without' : 'with'} a zone that fits into 64 bits, such as ${example}`,
    convert,
  };
}

/** Returns the time of a cell since 1970, in the unit of its last digit. */
export function timeUnits(time: string): bigint {
  const [seconds, fraction = ''] = time.replace('Z', '').split('.');
  return BigInt(Date.parse(`${seconds}Z`) / 1_000) * 10n ** BigInt(fraction.length) + BigInt(fraction);
}

function toDay(value: unknown): string | undefined {
  const instant = toInstant(value);
  const day = instant?.replace('T00:00:00.000Z', '');
  return day !== undefined && DAY.test(day) ? day : undefined;
}

function toInstant(value: unknown): string | undefined {
  const date = typeof value === 'string' && INSTANT.test(value) && isRealDay(value) ? new Date(value) : value;
  return types.isDate(date) && !Number.isNaN(date.getTime()) ? date.toISOString() : undefined;
}

/** Reports whether a text begins with a day of the calendar. `Date` would turn the 30th of February into a day in March. */
function isRealDay(text: string): boolean {
  const day = text.slice(0, 10);
  return (new Date(day).toJSON() as string | null)?.startsWith(day) === true;
}
