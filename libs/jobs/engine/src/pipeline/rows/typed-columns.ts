// Converts the cells of an input to the types that `read` names. A cell that its type cannot hold exactly is a bad record.
import { types } from 'node:util';
import type { InputColumnType } from '../../api/pipeline';
import { rowMaker } from '../../input/table';
import { parseNumber } from '../../settings/params';
import { shown } from '../../values/encoding';

type TypeName = Exclude<InputColumnType, `${string}?`>;
type Convert = (cell: unknown) => unknown;

const DAY_MS = 86_400_000;
const DAY = /^\d{4}-\d\d-\d\d$/;
const TIME = /^\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d{1,3}0*)?)?(Z|[+-]\d\d(?::?\d\d)?)?)?$/;
const FINER = "for finer digits, read it as 'string'";

/** Description and conversion of each type. A conversion returns undefined for a cell of another type. */
const TYPES: Readonly<Record<TypeName, { readonly expected: string; readonly convert: Convert }>> = {
  string: { expected: 'text', convert: toText },
  integer: { expected: "a whole number within ±2^53 (for larger ones, use 'bigint')", convert: toInteger },
  bigint: { expected: 'a whole number', convert: toBigint },
  number: { expected: 'a number that a double can hold', convert: toNumber },
  boolean: { expected: 'true or false', convert: toBoolean },
  date: { expected: 'a day such as 2026-01-31', convert: toDay },
  timestamp: {
    expected: `a time such as 2026-01-31T12:00:00.000Z (without a zone, use 'utc-timestamp'; ${FINER})`,
    convert: (cell) => toTime(cell, undefined),
  },
  'utc-timestamp': {
    expected: `a time such as 2026-01-31 12:00:00.000 (${FINER})`,
    convert: (cell) => toTime(cell, 'Z'),
  },
};

export const COLUMN_TYPE_NAMES: readonly string[] = Object.keys(TYPES);

/** Returns a function that makes a row with exactly the given columns from a parsed record. */
export function typedRows(columns: Readonly<Record<string, InputColumnType>>): (record: unknown) => object {
  const converters = Object.entries(columns).map(([name, type]) => converterOf(name, type));
  const cell = (name: string): string => {
    const text = JSON.stringify(name);
    return name in {} ? `Object.hasOwn(values, ${text}) ? values[${text}] : undefined` : `values[${text}]`;
  };
  const make = rowMaker<object, Convert[]>(Object.keys(columns).map((name, at) => [name, `at[${at}](${cell(name)})`]));
  return (record) => {
    if (typeof record === 'object' && record !== null) return make(record, converters);
    throw new TypeError(`the input has columns, so each record must be an object, not ${shown(record)}`);
  };
}

function converterOf(name: string, type: InputColumnType): Convert {
  const { expected, convert } = TYPES[type.replace('?', '') as TypeName];
  const otherwise = (cell: unknown): null => {
    if (cell !== undefined && cell !== null && cell !== '')
      throw new TypeError(`the column ${shown(name)} needs ${expected}, not ${shown(cell)}`);
    if (type.endsWith('?')) return null;
    throw new TypeError(`the column ${shown(name)} has no value; if that is right, give it the type '${type}?'`);
  };
  return (cell) => convert(cell) ?? otherwise(cell);
}

function toText(cell: unknown): string | undefined {
  if (typeof cell === 'string') return cell;
  return typeof cell === 'bigint' || Number.isSafeInteger(cell) ? String(cell) : undefined;
}

function toNumber(cell: unknown): number | undefined {
  if (typeof cell === 'number') return Number.isFinite(cell) ? cell : undefined;
  return typeof cell === 'string' || typeof cell === 'bigint' ? parseNumber(String(cell)) : undefined;
}

function toInteger(cell: unknown): number | undefined {
  const number = toNumber(cell);
  return Number.isSafeInteger(number) ? number : undefined;
}

function toBigint(cell: unknown): bigint | undefined {
  if (typeof cell === 'bigint') return cell;
  const isWhole = typeof cell === 'string' ? /^[+-]?\d+$/.test(cell) : Number.isSafeInteger(cell);
  return isWhole ? BigInt(cell as string | number) : undefined;
}

function toBoolean(cell: unknown): boolean | undefined {
  if (typeof cell === 'boolean') return cell;
  return typeof cell === 'string' && /^(true|false)$/i.test(cell) ? cell.toLowerCase() === 'true' : undefined;
}

function toDay(cell: unknown): Date | undefined {
  if (typeof cell === 'string') return DAY.test(cell) ? dateOf(cell) : undefined;
  return types.isDate(cell) && cell.getTime() % DAY_MS === 0 ? cell : undefined;
}

/** @param zone zone of a time that has none; undefined to refuse such a time */
function toTime(cell: unknown, zone: 'Z' | undefined): Date | undefined {
  if (typeof cell !== 'string') return types.isDate(cell) ? cell : undefined;
  const match = TIME.exec(cell);
  if (match === null) return undefined;
  const [, own] = match;
  if (own === undefined && zone === undefined) return undefined;
  if (DAY.test(cell)) return dateOf(cell);
  // PostgreSQL and DuckDB write a space for the T, and an offset without minutes.
  return dateOf(cell.replace(' ', 'T') + (own === undefined ? zone! : own.length === 3 ? ':00' : ''));
}

/** Parses ISO 8601 text. Refuses the 30th of February, which `Date` would turn into a day in March. */
function dateOf(text: string): Date | undefined {
  const date = new Date(text);
  const day = Number(text.slice(8, 10));
  const isReal = day <= 28 || new Date(text.slice(0, 10)).getUTCDate() === day;
  return isReal && !Number.isNaN(date.getTime()) ? date : undefined;
}
