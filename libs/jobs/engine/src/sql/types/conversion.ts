// Expressions that give a value another type. A value that would change fails the query.
import { identifier, literal } from '../sql-text';
import { NULL_TYPE, type SqlType, typeText } from './sql-type';
import { integerBits } from './united-type';

/** Distance from 1970 up to which 64 bits hold the nanoseconds of a time. */
const NANO_RANGE_US = 9_223_372_036_854_775n;

/** Returns a value if it passes a test, and otherwise fails the query with a message that ends in the value. */
export function checked(value: string, test: string, message: string): string {
  return `CASE WHEN NOT (${test}) THEN error(${literal(message)} || ${value}::VARCHAR) ELSE ${value} END`;
}

/** Returns the test of whether an integer lies within ±(2^53 - 1), where no two integers share a double. */
export function isSafeInteger(value: string): string {
  return `${value} BETWEEN ${Number.MIN_SAFE_INTEGER} AND ${Number.MAX_SAFE_INTEGER}`;
}

/**
 * Returns the expression for a value in another type. Fields are matched by name, and a new field is null.
 * @param to type with the lists, maps and structs of `from`
 * @param place column and file, for an error message
 * @param depth number of lists and maps around the value
 */
export function converted(value: string, from: SqlType, to: SqlType, place: string, depth = 0): string {
  if (typeText(from) === typeText(to)) return value;
  if (from === NULL_TYPE) return `NULL::${typeText(to)}`;
  if (typeof from === 'string' || typeof to === 'string') return convertedScalar(value, from, to, place);
  const each = identifier(`synod.item${depth}`);
  const inner = (part: string, old: SqlType, type: SqlType): string => converted(part, old, type, place, depth + 1);
  if ('item' in from && 'item' in to)
    return `list_transform(${value}, lambda ${each}: ${inner(each, from.item, to.item)})`;
  if ('key' in from && 'key' in to) {
    const key = inner(fieldOf(each, 'key'), from.key, to.key);
    const entry = `struct_pack(key := ${key}, value := ${inner(fieldOf(each, 'value'), from.value, to.value)})`;
    return `map_from_entries(list_transform(map_entries(${value}), lambda ${each}: ${entry}))`;
  }
  if (!('fields' in from && 'fields' in to)) throw new Error(`${typeText(from)} cannot become ${typeText(to)}`);
  const old = new Map(from.fields);
  const fields = to.fields.map(([name, type]) => {
    const field = old.has(name) ? inner(fieldOf(value, name), old.get(name)!, type) : `NULL::${typeText(type)}`;
    return `${identifier(name)} := ${field}`;
  });
  return `CASE WHEN ${value} IS NOT NULL THEN struct_pack(${fields.join(', ')}) END`;
}

function fieldOf(struct: string, name: string): string {
  return `struct_extract(${struct}, ${literal(name)})`;
}

function convertedScalar(value: string, from: SqlType, to: SqlType, place: string): string {
  if (to === 'DOUBLE' && (integerBits(from) ?? 0) > 53) {
    const message = `${place} is a DOUBLE elsewhere, and a double cannot hold its integer `;
    return `(${checked(value, isSafeInteger(value), message)})::DOUBLE`;
  }
  // In UTC, the cast changes no digit, but takes 120 ns. The two functions take 3 ns, and leave only infinite times to it.
  if (from === 'TIMESTAMP' && to === 'TIMESTAMPTZ')
    return `coalesce(make_timestamptz(epoch_us(${value})), (${value})::TIMESTAMPTZ)`;
  if (from === 'TIMESTAMP_NS' && to === 'TIMESTAMPTZ_NS') {
    // DuckDB reads the type INT96 so, and gives an infinite time for one that 64 bits of nanoseconds cannot hold.
    const message = `${place} has a time outside the years 1678 to 2261, which SQL cannot hold in nanoseconds; give it the type 'timestamp-micros' in columns. The time reads as `;
    return `(${checked(value, `isfinite(${value})`, message)})::TIMESTAMPTZ_NS`;
  }
  if ((from === 'TIMESTAMP' || from === 'TIMESTAMPTZ') && (to === 'TIMESTAMP_NS' || to === 'TIMESTAMPTZ_NS')) {
    const micros = to === 'TIMESTAMP_NS' ? 'local-timestamp-micros' : 'timestamp-micros';
    const message = `${place} has nanoseconds elsewhere, which SQL holds only from 1678 to 2261; give it the type '${micros}?' in types, or read the files as two tables. The time is `;
    return `(${checked(value, `abs(epoch_us(${value})) <= ${NANO_RANGE_US}`, message)})::${to}`;
  }
  return `(${value})::${typeText(to)}`;
}
