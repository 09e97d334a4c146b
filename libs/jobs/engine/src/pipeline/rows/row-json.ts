// Rows between tasks and between stages have the JSON of a collection's records, in which Dates, bigints and bytes keep their types.
// A Date may also have its milliseconds in the place of its text, which is much quicker to write and to read.
// The other values of a row use the same tags with an array, which no record has: {"$bigint":[110,2]} is the decimal 1.10, and
// {"$date":["day",20484]} a day. So no further name of a field needs an escape.
import { types } from 'node:util';
import { FieldError, isPlain, parseWithTags, stringifyWithTags, surplusFieldOf, untag } from '@synod/records';
import { decimalOfKey } from '../../values/compare';
import { Decimal, exactNumber, isDecimal, trimmed } from '../../values/decimal';
import { narrowed } from '../../values/exact-json';
import { dayAt, daysOf, exactDate, nanosOf, type Time, timeAt, type TimeKind, timeKindOf } from '../../values/times';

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
    return stringifyWithTags(row, taggedOther);
  } catch (error) {
    if (!(error instanceof FieldError)) throw error;
    throw new TypeError(
      error.message
        .replace(/^the record/, 'a row')
        .replace('a record holds JSON values,', 'a row holds JSON values, Decimals, days and times of Temporal,'),
    );
  }
}

export function decodeRow(text: string): unknown {
  return parseWithTags(text, valueOfTag);
}

/** Returns the same text for equal rows, whatever the order of their fields and the forms of their numbers and instants. A null field equals a missing one. */
export function canonicalRow(row: unknown): string {
  return stringifyWithTags(canonical(row), taggedOther);
}

function canonical(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(canonical);
  if (Buffer.isBuffer(value)) return new Uint8Array(value);
  if (typeof value === 'number' && Number.isInteger(value)) return decimalOfKey(value).units;
  if (typeof value === 'bigint') return narrowed(value);
  if (isDecimal(value)) return shortest(trimmed(value));
  if (value instanceof Temporal.Instant) return exactDate(value) ?? value;
  if (!isPlain(value)) return value;
  // The rows of older files lack the fields that a table has gained.
  const names = Object.keys(value)
    .filter((name) => value[name] !== null)
    .sort();
  return Object.fromEntries(names.map((name) => [name, canonical(value[name])]));
}

function shortest(value: Decimal): unknown {
  return value.scale === 0 ? value.units : (exactNumber(value) ?? value);
}

/** Returns the tagged form of a decimal or a time of `Temporal`; undefined for any other value. */
function taggedOther(value: unknown): object | undefined {
  if (isDecimal(value))
    return { $bigint: [typeof value.units === 'bigint' ? String(value.units) : value.units, value.scale] };
  const kind = types.isDate(value) ? undefined : timeKindOf(value);
  if (kind === undefined) return undefined;
  return { $date: [kind, kind === 'day' ? daysOf(value as Temporal.PlainDate) : String(nanosOf(value as Time))] };
}

function valueOfTag(tag: string, tagged: Record<string, unknown>): unknown {
  const parts = tagged[tag];
  if (!Array.isArray(parts)) return untag(tag, tagged);
  if (tag === '$bigint') {
    const [units, scale] = parts as [number | string, number];
    return Decimal.ofUnits(typeof units === 'string' ? BigInt(units) : units, scale);
  }
  const [kind, count] = parts as [TimeKind, number | string];
  return kind === 'day' ? dayAt(count as number) : timeAt(kind, BigInt(count));
}

/**
 * Returns data for `JSON.stringify`, without the full copy that `stringifyWithTags` makes. Copies only the objects that need a tag.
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
    return surplusFieldOf(value) === undefined ? items : undefined;
  }
  if (!isPlain(value)) return types.isDate(value) ? quickDate(value) : taggedOther(value);
  let fields = value;
  for (const name in value) {
    const field = value[name];
    const json = name.charCodeAt(0) === DOLLAR ? undefined : quickJson(field, depth + 1);
    if (json === undefined) return undefined;
    if (json !== field) (fields = fields === value ? { ...value } : fields)[name] = json;
  }
  return fields;
}

function quickDate(date: Date): object | undefined {
  const time = date.getTime();
  return Number.isNaN(time) || surplusFieldOf(date) !== undefined ? undefined : { $date: time };
}
