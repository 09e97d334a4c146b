// A record of a collection holds JSON values, Dates, bigints and bytes. The other values of a row become one of those, if nothing is lost.
import { types } from 'node:util';
import { isPlain } from '@synod/records';
import { type Decimal, exactNumber, isDecimal } from '../values/decimal';
import { shown } from '../values/shown';
import { DAY_MS, daysOf, exactDate, type Time, timeKindOf, timeText } from '../values/times';

/** Depth below which nothing is converted. The collection refuses such a row, which may contain itself. */
const DEPTH_MAX = 101;

/**
 * Returns a row with a number for each decimal, a `Date` for each instant or day, and text for each time of day. Copies only what changes.
 * @throws {TypeError} with the way to convert a value that a record cannot hold exactly
 */
export function forRecord(row: unknown): unknown {
  return converted(row, []);
}

function converted(value: unknown, path: string[]): unknown {
  if (typeof value !== 'object' || value === null || path.length > DEPTH_MAX) return value;
  if (!Array.isArray(value) && !isPlain(value))
    return isDecimal(value) ? numberOf(value, path) : timeIn(value as Time, path);
  const given = value as Record<string, unknown>;
  let fields = given;
  for (const name in given) {
    if (typeof given[name] !== 'object') continue;
    path.push(name);
    const field = converted(given[name], path);
    path.pop();
    if (field === given[name]) continue;
    if (fields === given) fields = (Array.isArray(value) ? value.slice() : { ...given }) as typeof given;
    fields[name] = field;
  }
  return fields;
}

function numberOf(value: Decimal, path: readonly string[]): number {
  const number = exactNumber(value);
  if (number !== undefined) return number;
  throw refusal(
    path,
    `the decimal ${value.toString()}, whose digits a number cannot hold`,
    'round(2) or toString(), or in SQL with round(x, 2) or x::VARCHAR',
  );
}

function timeIn(value: Time, path: readonly string[]): unknown {
  const kind = types.isDate(value) ? undefined : timeKindOf(value);
  switch (kind) {
    case undefined:
      return value;
    case 'day':
      return new Date(daysOf(value as Temporal.PlainDate) * DAY_MS);
    case 'time of day':
      return timeText(value);
    case 'local time':
      throw refusal(
        path,
        `the local time ${timeText(value)}, which has no zone`,
        "toZonedDateTime('UTC').toInstant() or toString(), or in SQL with x AT TIME ZONE 'UTC' or x::VARCHAR",
      );
    case 'instant': {
      const date = exactDate(value as Temporal.Instant);
      if (date !== undefined) return date;
      throw refusal(
        path,
        `the instant ${timeText(value)}, which is finer than the milliseconds of a Date`,
        "round('millisecond') or toString(), or in SQL with date_trunc('millisecond', x) or x::VARCHAR",
      );
    }
  }
}

function refusal(path: readonly string[], what: string, remedy: string): TypeError {
  return new TypeError(
    `a collection cannot hold the field ${shown(path.join('.'))}: it is ${what}; convert it with ${remedy}`,
  );
}
