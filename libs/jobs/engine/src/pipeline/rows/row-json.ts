// Rows between tasks and between stages have the JSON of a collection's records, in which Dates, bigints and bytes keep their types.
import { FieldError, isPlain, parseStored, stringifyValue } from '@synod/records';

/** Depth up to which `isJson` looks. A deeper or cyclic row takes the slow way. */
const QUICK_DEPTH_MAX = 8;
const DOLLAR = 0x24;

/**
 * Returns a row as one line of text, which has no control characters.
 * @throws {TypeError} for a value that would not come back as it is
 */
export function encodeRow(row: unknown): string {
  if (isJson(row, 0)) return JSON.stringify(row);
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
  return encodeRow(canonical(row));
}

function canonical(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(canonical);
  if (Buffer.isBuffer(value)) return new Uint8Array(value);
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  if (!isPlain(value)) return value === 0 ? 0 : value;
  const names = Object.keys(value).sort();
  return Object.fromEntries(names.map((name) => [name, canonical(value[name])]));
}

/** Reports whether `JSON.stringify` gives the same text as `stringifyValue`, which is several times slower. */
function isJson(value: unknown, depth: number): boolean {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true;
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0);
  if (depth === QUICK_DEPTH_MAX) return false;
  if (Array.isArray(value)) {
    for (const item of value) if (!isJson(item, depth + 1)) return false;
    return true;
  }
  if (!isPlain(value)) return false;
  for (const name in value) if (name.charCodeAt(0) === DOLLAR || !isJson(value[name], depth + 1)) return false;
  return true;
}
