// The values and bounds of `where`, and their order against the name of a folder.
import { SynodError } from '@synod/runtime';
import { cellText, converterOf } from '../cells/converter';
import { compareAlike } from '../values/compare';
import { type Decimal, isDecimal, parseDecimal } from '../values/decimal';
import { type Time, type TimeKind, timeKindOf } from '../values/times';

/**
 * Form of a bound in the settings. Masters of 0.5.0 refuse it; they would compare the text alone as text.
 * The type `text` is text that spells a day or a time.
 */
interface TaggedBound {
  readonly type: 'number' | 'time' | 'text';
  readonly text: string;
}

export type Bound = string | number | bigint | Decimal | Time | TaggedBound;

const EXAMPLES: Readonly<Record<TimeKind, string>> = {
  day: "a day, such as '2026-01-31'",
  instant: "a time with a zone, such as '2026-01-31T00:00:00Z'",
  'local time': "a time without a zone, such as '2026-01-31T00:00:00'",
  'time of day': "a time of day, such as '08:30:00'",
};

export function isBound(value: unknown): value is Bound {
  return isTagged(value) || (typeof value !== 'boolean' && cellText(value) !== undefined);
}

/** Returns the form of a bound that survives JSON. */
export function storedBound(bound: Bound): string | number | TaggedBound {
  if (typeof bound === 'number' || isTagged(bound)) return bound;
  if (typeof bound === 'string') return timeIn(bound) === undefined ? bound : { type: 'text', text: bound };
  return { type: typeof bound === 'bigint' || isDecimal(bound) ? 'number' : 'time', text: cellText(bound)! };
}

/**
 * Returns a negative number if a folder's value comes before a bound, and 0 if both are equal. Returns NaN if only the bound is a number.
 * @throws {SynodError} `invalid-argument` if the bound is a day or a time, and the order would be a guess
 */
export function compareFolder(column: string, value: string, given: Bound): number {
  const bound = storedBound(given);
  if (typeof bound === 'string') return compareAlike(value, bound)!;
  const number = Number(value.trim() || NaN);
  if (typeof bound === 'number') return number - bound;
  const { type, text } = bound;
  if (type === 'number') return compareAlike(parseDecimal(value.trim()) ?? number, parseDecimal(text)) ?? NaN;
  const time = timeIn(value);
  if (time === undefined && type === 'text') return compareAlike(value, text)!;
  const order = time && compareTimes(time, timeIn(text));
  if (order !== undefined) return order;
  const form = time === undefined ? 'text, spelled as in the folders' : EXAMPLES[timeKindOf(time)!];
  throw new SynodError(
    'invalid-argument',
    `input.where cannot compare ${text} with the folder "${column}=${value}"; write it as ${form}`,
  );
}

/** A day equals its midnight. Against a later time, a day could mean its start or all of its hours, so these two have no order. */
function compareTimes(a: Time, b: Time | undefined): number | undefined {
  if (timeKindOf(a) !== 'day' && timeKindOf(b) !== 'day') return compareAlike(a, b);
  const { convert } = converterOf('date');
  return compareAlike(convert(a), convert(b));
}

/** Returns the day or time that a text spells. */
function timeIn(text: string): Time | undefined {
  const instant = converterOf('timestamp-nanos').convert(text);
  const localTime = converterOf('local-timestamp-nanos').convert(text);
  // Only a day passes for both.
  if (instant !== undefined && localTime !== undefined) return converterOf('date').convert(text);
  return instant ?? localTime ?? converterOf('time-nanos').convert(text);
}

function isTagged(value: unknown): value is TaggedBound {
  const { type, text } = (value ?? {}) as Partial<TaggedBound>;
  return typeof text === 'string' && (type === 'number' || type === 'time' || type === 'text');
}
