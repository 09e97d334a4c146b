// Rows reach DuckDB as lines of JSON. The types come from their `Shape`, so a line needs no marks for decimals, times or bytes.
import { types } from 'node:util';
import { isPlain, surplusFieldOf } from '@synod/records';
import { isDecimal } from '../../values/decimal';
import { type Time, timeKindOf, timeText } from '../../values/times';

/** Name for the column without one, with which a CSV file often begins. */
export const UNNAMED = 'column1';
/** Text of each day. The rows share their days, and to print one takes longer than to find it. */
const dayTexts = new WeakMap<object, string>();

/** Returns a row as an object with named columns. A row that is no object becomes the column `value`. */
export function withColumns(row: unknown): object {
  if (!isPlain(row)) return { value: row };
  if (!('' in row)) return row;
  if (UNNAMED in row) throw new TypeError(`SQL cannot hold a column without a name beside ${UNNAMED}`);
  const { '': first, ...rest } = row;
  return { [UNNAMED]: first, ...rest };
}

/**
 * Returns a value as JSON that DuckDB reads exactly. A text that UTF-8 cannot hold becomes null, and its shape keeps queries from the column.
 * @throws {TypeError} if SQL has no such value
 */
export function jsonOf(value: unknown): string {
  const flat = isPlain(value) ? flatFields(value) : undefined;
  if (flat !== undefined) {
    const json = JSON.stringify(flat);
    // Only a lone surrogate is written as such an escape.
    if (!json.includes('\\ud')) return json;
  }
  switch (typeof value) {
    case 'string':
      return value.isWellFormed() ? JSON.stringify(value) : 'null';
    case 'number':
    case 'bigint':
    case 'boolean':
      return String(value);
    case 'undefined':
      return 'null';
    case 'object':
      return value === null ? 'null' : objectJson(value);
    default:
      throw new TypeError(`SQL cannot hold a ${typeof value}`);
  }
}

/** Returns an object for `JSON.stringify`, with text for its decimals and times; undefined if it has nested or unusual values. */
function flatFields(given: Record<string, unknown>): object | undefined {
  let fields = given;
  for (const name in given) {
    const value = given[name];
    if (typeof value === 'string' || Number.isFinite(value) || typeof value === 'boolean' || value === null) continue;
    const text = textOf(value);
    if (text === undefined) return undefined;
    if (fields === given) fields = { ...given };
    fields[name] = text;
  }
  return fields;
}

/** Returns the text of a decimal or a time. */
function textOf(value: unknown): string | undefined {
  if (isDecimal(value)) return value.toString();
  const known = dayTexts.get(value as object);
  if (known !== undefined) return known;
  const kind = timeKindOf(value);
  if (kind === undefined) return undefined;
  if (types.isDate(value)) checkNoSurplus(value, 'a Date');
  // DuckDB reads no plus sign before a year.
  const text = timeText(value as Time).replace('+', '');
  if (kind === 'day') dayTexts.set(value as object, text);
  return text;
}

function checkNoSurplus(value: unknown[] | Date | Uint8Array, kind: string): void {
  const surplus = surplusFieldOf(value);
  if (surplus !== undefined) throw new TypeError(`SQL cannot hold ${kind} with the field ${JSON.stringify(surplus)}`);
}

function objectJson(value: object): string {
  if (Array.isArray(value)) {
    checkNoSurplus(value, 'an array');
    return `[${Array.from(value, jsonOf).join()}]`;
  }
  if (types.isUint8Array(value)) {
    checkNoSurplus(value, 'bytes');
    return `"${Buffer.from(value).toString('hex').replaceAll(/../g, '\\\\x$&')}"`;
  }
  const text = textOf(value);
  if (text !== undefined) return `"${text}"`;
  if (types.isDate(value)) throw new TypeError('SQL cannot hold an invalid Date');
  if (!isPlain(value)) throw new TypeError(`SQL cannot hold an object of the class ${value.constructor.name}`);
  let json = '';
  for (const name in value) {
    if (!name.isWellFormed())
      throw new TypeError(`SQL cannot hold the name ${JSON.stringify(name)}, which has half of a surrogate pair`);
    json += `${json && ','}${JSON.stringify(name)}:${jsonOf(value[name])}`;
  }
  return `{${json}}`;
}
