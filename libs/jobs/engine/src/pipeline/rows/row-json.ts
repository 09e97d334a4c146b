// Rows between tasks and between stages have the JSON of a collection's records, in which Dates, bigints and bytes keep their types.
// A Date may also have its milliseconds in the place of its text, which is much quicker to write and to read.
import { types } from 'node:util';
import { FieldError, isPlain, parseStored, stringifyValue } from '@synod/records';

/** Depth up to which `quickJson` looks. A deeper or cyclic row takes the slow way. */
const QUICK_DEPTH_MAX = 8;
const DOLLAR = 0x24;

/**
 * Returns a row as one line of text, which has no control characters.
 * @throws {TypeError} for a value that would not come back as it is
 */
export function encodeRow(row: unknown): string {
  const json = quickJson(row, 0);
  if (json !== undefined) return JSON.stringify(json);
  if (row === undefined)
    throw new TypeError('a row is undefined; a function has returned nothing, or a field is missing');
  try {
    return stringifyValue(row);
  } catch (error) {
    if (!(error instanceof FieldError)) throw error;
    throw new TypeError(error.message.replace(/^the record/, 'a row').replace('a record holds', 'a row holds'));
  }
}

export function decodeRow(text: string): unknown {
  return parseStored(text);
}

/** Returns the same text for equal rows, whatever the order of their fields. */
export function canonicalRow(row: unknown): string {
  return stringifyValue(canonical(row));
}

function canonical(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(canonical);
  if (Buffer.isBuffer(value)) return new Uint8Array(value);
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  if (!isPlain(value)) return value === 0 ? 0 : value;
  const names = Object.keys(value).sort();
  return Object.fromEntries(names.map((name) => [name, canonical(value[name])]));
}

/**
 * Returns data for `JSON.stringify`, which is several times faster than `stringifyValue`. Copies only the objects that hold a Date.
 * Returns undefined if the value needs anything else.
 */
function quickJson(value: unknown, depth: number): unknown {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0) ? value : undefined;
  if (depth === QUICK_DEPTH_MAX) return undefined;
  if (Array.isArray(value)) {
    let items: unknown[] = value;
    for (let at = 0; at < value.length; at++) {
      const json = quickJson(value[at], depth + 1);
      if (json === undefined) return undefined;
      if (json !== value[at]) (items = items === value ? [...items] : items)[at] = json;
    }
    return items;
  }
  if (!isPlain(value))
    return types.isDate(value) && !Number.isNaN(value.getTime()) ? { $date: value.getTime() } : undefined;
  let fields = value;
  for (const name in value) {
    const field = value[name];
    const json = name.charCodeAt(0) === DOLLAR ? undefined : quickJson(field, depth + 1);
    if (json === undefined) return undefined;
    if (json !== field) (fields = fields === value ? { ...value } : fields)[name] = json;
  }
  return fields;
}
