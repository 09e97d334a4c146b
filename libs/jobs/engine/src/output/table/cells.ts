import { types } from 'node:util';
import { isPlain } from '@synod/records';
import type { ColumnType } from '../../cells/column-types';
import { type Converter, converterOf } from '../../cells/converter';
import type { Column } from '../../settings/table';
import { type Decimal, isDecimal } from '../../values/decimal';
import { asJson, refusePart, strictText, toBuffer } from '../../values/encoding';
import { shown } from '../../values/shown';
import { type Time, timeKindOf, timeText } from '../../values/times';
import { lostFieldOf, PART } from '../../values/unfit-parts';

/** Value in a row of a table. */
export type Cell = string | number | bigint | boolean | Decimal | Time | Uint8Array | JsonCell | null;

/** Nested data. */
export class JsonCell {
  constructor(readonly value: unknown) {}

  /** @throws {TypeError} if JSON cannot hold the value */
  get json(): string {
    return jsonOf(this.value);
  }
}

/** Depth below which no time is looked for. `asJson` refuses a deeper value, which may contain itself. */
const DEPTH_MAX = 1_000;

/** @throws {TypeError} unless a value is an object with fields */
export function checkRow(value: unknown): asserts value is Readonly<Record<string, unknown>> {
  if (Object.prototype.toString.call(value) !== '[object Object]' || isDecimal(value))
    throw new TypeError(`the output is a table, so emit needs an object as value, not ${shown(value)}`);
}

/** Returns the JSON of a value. A decimal is a number with all its digits, and a time has the same text as in CSV. */
export function jsonOf(value: unknown): string {
  return asJson(withTimeTexts(value, 0));
}

/**
 * Returns a function that converts an emitted object into the cells of a row. A missing field gives null. The function throws for a field
 * that has no column, and for a value that its column cannot hold exactly.
 */
export function cellsFor(columns: readonly Column[]): (row: unknown) => Cell[] {
  const names = new Set(columns.map(({ name }) => name));
  const readers = columns.map(cellReader);
  return (row) => {
    checkRow(row);
    for (const name in row) {
      if (!names.has(name) && row[name] !== undefined)
        throw new TypeError(`the output has no column ${shown(name)}; its columns are ${[...names].join(', ')}`);
    }
    return readers.map((read) => read(row));
  };
}

/** Returns a function that converts one field of a row. */
export function cellReader({ name, type }: Column): (row: Readonly<Record<string, unknown>>) => Cell {
  const { expected, convert } = cellConverter(type);
  const holdsEmptyText = type === undefined || type === 'string' || type === 'json' || type === 'binary';
  // Every object inherits names such as `constructor`.
  const isInherited = name in {};
  return (row) => {
    const value = isInherited && !Object.hasOwn(row, name) ? undefined : row[name];
    if (value === undefined || value === null || (value === '' && !holdsEmptyText)) return null;
    if (lostFieldOf(value) !== undefined) refusePart({ [name]: value }, PART.lost, 'text, bytes or JSON data');
    const cell = convert(value);
    if (cell !== undefined) return cell;
    throw new TypeError(`the column ${shown(name)} needs ${expected}, not ${shown(value)}`);
  };
}

export function cellConverter(type: ColumnType | undefined): Converter<Cell> {
  switch (type) {
    case undefined:
      return { expected: 'text, a finite number or JSON data', convert: toAny };
    case 'string':
      return { expected: 'text', convert: toText };
    case 'json':
      return { expected: 'JSON data', convert: (value) => new JsonCell(value) };
    case 'integer': {
      // The integers of a row are numbers, and bigints beyond 2^53.
      const [small, large] = [converterOf('integer'), converterOf('bigint')];
      return { expected: large.expected, convert: (value) => small.convert(value) ?? large.convert(value) };
    }
    default:
      return converterOf(type) as Converter<Cell>;
  }
}

function toAny(value: unknown): Cell | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? value : undefined;
  if (typeof value === 'bigint' || typeof value === 'boolean' || isDecimal(value)) return value;
  const isNested = typeof value === 'object' && !types.isUint8Array(value) && !types.isDate(value);
  return isNested && timeKindOf(value) === undefined ? new JsonCell(value) : toText(value);
}

const STRING = converterOf('string');

function toText(value: unknown): string | undefined {
  // JSON would escape a lone surrogate, and so hide it from the check of the encoded row.
  if (typeof value === 'string') return value.isWellFormed() ? value : toBuffer(value).toString();
  return types.isUint8Array(value) ? strictText(value) : STRING.convert(value);
}

/** Replaces each time in a value by its text. Copies only what changes. */
function withTimeTexts(value: unknown, depth: number): unknown {
  if (typeof value !== 'object' || value === null || depth > DEPTH_MAX) return value;
  // A text or a copy would hide a named field from `asJson`, which refuses it.
  if (types.isDate(value) && lostFieldOf(value) !== undefined) return value;
  if (!Array.isArray(value) && !isPlain(value))
    return timeKindOf(value) === undefined ? value : timeText(value as Time);
  const given = value as Record<string, unknown>;
  let fields = given;
  for (const name in given) {
    if (typeof given[name] !== 'object') continue;
    const field = withTimeTexts(given[name], depth + 1);
    if (field === given[name]) continue;
    if (fields === given && lostFieldOf(value) !== undefined) return value;
    if (fields === given) fields = (Array.isArray(value) ? value.slice() : { ...given }) as typeof given;
    fields[name] = field;
  }
  return fields;
}
