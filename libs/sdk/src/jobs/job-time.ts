// Replaces `{time}` with the due time of a schedule, or with the time that the submitter has chosen.
import { isPlain } from '@synod/records';

const MARK = '{time}';

/** Fills paths and prefixes with a form that any file system takes, such as `20270101T030000Z`. */
export function placesAt<T>(time: Date, places: T): T {
  return filled(places, time.toISOString().replace(/[-:]|\.\d+/g, '')) as T;
}

/** Fills parameters and conditions with a form that `new Date` parses, such as `2027-01-01T03:00:00.000Z`. */
export function valuesAt<T>(time: Date, values: T): T {
  return filled(values, time.toISOString()) as T;
}

/** Returns the value itself if it has no mark. A value that contains itself stays as it is, and the check of parameters refuses it. */
function filled(value: unknown, text: string, outer: readonly unknown[] = []): unknown {
  if (typeof value === 'string') return value.replaceAll(MARK, text);
  if (!(Array.isArray(value) || isPlain(value)) || outer.includes(value)) return value;
  const before: [string, unknown][] = Object.entries(value);
  const after = before.map(([name, field]) => [name, filled(field, text, [...outer, value])] as const);
  if (after.every(([, field], at) => Object.is(field, before[at]![1]))) return value;
  return Array.isArray(value) ? after.map(([, field]) => field) : Object.fromEntries(after);
}
