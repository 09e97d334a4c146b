// Parses days and times of ISO 8601. `Date.parse` costs more than the rest of a row's way, and takes the 30th of February for a day.

const DAY_MS = 86_400_000;
const TIME = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.(\d{1,3})0*)?)?(Z|[+-]\d\d(?::?\d\d)?)?$/;
/** Days of a common year before each month, and in the whole year. */
const DAYS_BEFORE = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365];
/** Days from the year 0 to 1970. */
const EPOCH_DAYS = 719_528;
const [ZERO, DASH] = [0x30, 0x2d];

/** Returns the milliseconds since 1970 of a day such as `2026-01-31`; NaN for any other text. */
export function parseDay(text: string): number {
  return text.length === 10 ? dayAtStart(text) : NaN;
}

/**
 * Returns the milliseconds since 1970 of a time. Returns NaN for other text, and for digits below a millisecond.
 * A space may stand for the T, and an offset may lack its minutes, as PostgreSQL and DuckDB write them.
 * @param withoutZone meaning of a day or a time that has no zone
 */
export function parseTime(text: string, withoutZone: 'utc' | 'invalid'): number {
  const match = TIME.exec(text);
  if (match === null) return withoutZone === 'utc' ? parseDay(text) : NaN;
  const [, fraction = '', zone] = match;
  if (zone === undefined && withoutZone === 'invalid') return NaN;
  const seconds = text[16] === ':' ? below(60, text, 17) : 0;
  const minutes = 60 * below(24, text, 11) + below(60, text, 14) - offsetMinutes(zone ?? 'Z');
  return dayAtStart(text) + (60 * minutes + seconds) * 1_000 + Number(fraction.padEnd(3, '0'));
}

function offsetMinutes(zone: string): number {
  if (zone === 'Z') return 0;
  const minutes = 60 * below(24, zone, 1) + (zone.length > 3 ? below(60, zone, zone.length - 2) : 0);
  return zone.startsWith('-') ? -minutes : minutes;
}

function dayAtStart(text: string): number {
  const year = 100 * below(100, text, 0) + below(100, text, 2);
  const month = below(13, text, 5);
  const day = below(32, text, 8);
  if (text.charCodeAt(4) !== DASH || text.charCodeAt(7) !== DASH || !(month > 0 && day > 0)) return NaN;
  const leapDay = Number(year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0));
  const inYear = DAYS_BEFORE[month - 1]! + (month > 2 ? leapDay : 0) + day;
  if (inYear > DAYS_BEFORE[month]! + (month > 1 ? leapDay : 0)) return NaN;
  const leapYears = ((year + 3) >> 2) - (((year + 99) / 100) | 0) + (((year + 399) / 400) | 0);
  return (365 * year + leapYears + inYear - 1 - EPOCH_DAYS) * DAY_MS;
}

/** Returns the number that two digits denote; NaN if they are none, or not below `bound`. */
function below(bound: number, text: string, at: number): number {
  const tens = text.charCodeAt(at) - ZERO;
  const ones = text.charCodeAt(at + 1) - ZERO;
  return tens >= 0 && ones >= 0 && ones <= 9 && 10 * tens + ones < bound ? 10 * tens + ones : NaN;
}
