// Rows reach DuckDB as lines of JSON. The types come from their `Shape`, so a line needs no marks for dates or bytes.
import { types } from 'node:util';
import { isPlain } from '@synod/records';

/** Name for the column without one, with which a CSV file often begins. */
const UNNAMED = 'column1';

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
  if (isPlain(value) && Object.values(value).every(isScalar)) {
    const json = JSON.stringify(value);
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

function isScalar(value: unknown): boolean {
  return typeof value === 'string' || Number.isFinite(value) || typeof value === 'boolean' || value === null;
}

function objectJson(value: object): string {
  if (Array.isArray(value)) return `[${Array.from(value, jsonOf).join()}]`;
  if (types.isUint8Array(value)) return `"${Buffer.from(value).toString('hex').replaceAll(/../g, '\\\\x$&')}"`;
  if (types.isDate(value)) {
    if (Number.isNaN(value.getTime())) throw new TypeError('SQL cannot hold an invalid Date');
    // DuckDB reads no plus sign before a year.
    return `"${value.toISOString().replace('+', '')}"`;
  }
  if (!isPlain(value)) throw new TypeError(`SQL cannot hold an object of the class ${value.constructor.name}`);
  let json = '';
  for (const name in value) {
    if (!name.isWellFormed())
      throw new TypeError(`SQL cannot hold the name ${JSON.stringify(name)}, which has half of a surrogate pair`);
    json += `${json && ','}${JSON.stringify(name)}:${jsonOf(value[name])}`;
  }
  return `{${json}}`;
}
