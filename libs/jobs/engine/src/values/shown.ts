import { inspect, types } from 'node:util';
import { type Time, timeKindOf, timeText } from './times';

/** Returns a short form of a user's value for an error message. */
export function shown(value: unknown): string {
  // Node shows every value of `Temporal` as an empty object.
  const kind = types.isDate(value) ? undefined : timeKindOf(value);
  if (kind !== undefined) return `the ${kind} ${timeText(value as Time)}`;
  return inspect(value, { depth: 0, maxStringLength: 60, maxArrayLength: 3 });
}
