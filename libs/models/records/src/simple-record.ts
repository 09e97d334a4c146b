// Most records are simple: objects, arrays, texts, numbers, booleans, null and Dates, under names that need no escape. Such a record is
// copied in one walk, and `JSON.stringify` gives its text. record-json.ts takes every other value, and names its faults.
import { isDate } from 'node:util/types';
import { DEPTH_MAX, type Fields, isPlain } from './record-json';

/** Length of text at which a copy gives up. It bounds the work that is lost on an oversized record. */
const LENGTH_MAX = 512 << 10;

/** Returns a record as it would come back from its text; undefined if it is not simple, or is very large. */
export function simpleCopyOf(record: unknown): Fields | undefined {
  // `JSON.stringify` would call a `toJSON` that a library has added to all arrays or objects.
  if (!isPlain(record) || 'toJSON' in Array.prototype) return undefined;
  return copyOf(record, 0, { length: LENGTH_MAX }) as Fields | undefined;
}

/** Returns the text of `stringifyRecord` for a result of `simpleCopyOf`. */
export function stringifySimple(record: Fields): string {
  return JSON.stringify(tagged(record));
}

/** @param room upper bound for the length of the remaining text */
function copyOf(value: unknown, depth: number, room: { length: number }): unknown {
  if ((room.length -= typeof value === 'string' ? value.length + 2 : 1) < 0) return undefined;
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0) ? value : undefined;
  if (depth >= DEPTH_MAX) return undefined;
  if (Array.isArray(value)) {
    const items: unknown[] = [];
    for (const item of value as unknown[]) {
      const copy = copyOf(item, depth + 1, room);
      if (copy === undefined) return undefined;
      items.push(copy);
    }
    return items;
  }
  if (!isPlain(value)) return isDate(value) && !Number.isNaN(value.getTime()) ? new Date(value.getTime()) : undefined;
  const fields: Fields = {};
  for (const name of Object.keys(value)) {
    const item = value[name];
    room.length -= name.length;
    if (item === undefined) continue;
    const copy = copyOf(item, depth + 1, room);
    if (copy === undefined || name.startsWith('$') || name === '__proto__') return undefined;
    fields[name] = copy;
  }
  return fields;
}

/** Returns a value with tags in place of its Dates. It shares the parts that have none. */
function tagged(value: object): object {
  if (value instanceof Date) return { $date: value.toISOString() };
  let result = value as Fields;
  for (const name of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const item = (value as Fields)[name];
    if (typeof item !== 'object' || item === null) continue;
    const replacement = tagged(item);
    if (replacement === item) continue;
    if (result === value) result = (Array.isArray(value) ? [...(value as unknown[])] : { ...value }) as Fields;
    result[name] = replacement;
  }
  return result;
}
