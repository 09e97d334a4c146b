// Converts the cells of an input to the types that `read` names. A cell that its type cannot hold exactly is a bad record.
import { types } from 'node:util';
import type { InputColumnType } from '../../api/pipeline';
import { rowMaker } from '../../input/table';
import { parseNumber } from '../../settings/params';
import { shown } from '../../values/encoding';
import { parseDay, parseTime } from './iso-times';

type TypeName = Exclude<InputColumnType, `${string}?`>;
type Convert = (cell: unknown) => unknown;

const DAY_MS = 86_400_000;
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
    convert: (cell) => toTime(cell, 'invalid'),
  },
  'utc-timestamp': {
    expected: `a time such as 2026-01-31 12:00:00.000 (${FINER})`,
    convert: (cell) => toTime(cell, 'utc'),
  },
};

export const COLUMN_TYPE_NAMES: readonly string[] = Object.keys(TYPES);

/** Returns a function that makes a row with exactly the given columns from a parsed record. */
export function typedRows(columns: Readonly<Record<string, InputColumnType>>): (record: unknown) => object {
  const entries = Object.entries(columns);
  const converters = entries.flatMap(([name, type]) => [TYPES[baseOf(type)].convert, fallbackOf(name, type)]);
  const cell = (name: string): string => {
    const text = JSON.stringify(name);
    return name in {} ? `Object.hasOwn(values, ${text}) ? values[${text}] : undefined` : `values[${text}]`;
  };
  // Each column has its own calls in the code, so that V8 can inline its conversion.
  const make = rowMaker<object, Convert[]>(
    entries.map(([name], at) => [name, `at[${2 * at}](${cell(name)}) ?? at[${2 * at + 1}](${cell(name)})`]),
  );
  return (record) => {
    if (typeof record === 'object' && record !== null) return make(record, converters);
    throw new TypeError(`the input has columns, so each record must be an object, not ${shown(record)}`);
  };
}

/** Returns the function for a cell that a column's type has not taken. It returns null for an allowed empty cell, or else throws. */
function fallbackOf(name: string, type: InputColumnType): Convert {
  return (cell) => {
    if (cell !== undefined && cell !== null && cell !== '')
      throw new TypeError(`the column ${shown(name)} needs ${TYPES[baseOf(type)].expected}, not ${shown(cell)}`);
    if (type.endsWith('?')) return null;
    throw new TypeError(`the column ${shown(name)} has no value; if that is right, give it the type '${type}?'`);
  };
}

function baseOf(type: InputColumnType): TypeName {
  return type.replace('?', '') as TypeName;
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
  // A spreadsheet writes a long id as 1.23457E+11, which is no longer that id.
  const number = typeof cell === 'string' && /e/i.test(cell) ? undefined : toNumber(cell);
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
  if (typeof cell === 'string') return dateAt(parseDay(cell));
  return types.isDate(cell) && cell.getTime() % DAY_MS === 0 ? cell : undefined;
}

function toTime(cell: unknown, withoutZone: 'utc' | 'invalid'): Date | undefined {
  if (typeof cell === 'string') return dateAt(parseTime(cell, withoutZone));
  return types.isDate(cell) ? cell : undefined;
}

function dateAt(ms: number): Date | undefined {
  return Number.isNaN(ms) ? undefined : new Date(ms);
}
