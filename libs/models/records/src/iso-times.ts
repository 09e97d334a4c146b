// Parses days and times of ISO 8601. `Date.parse` takes the 30th of February for a day, and `Temporal` takes a leap second for the second
// before it. Either costs more than the rest of a row's way through a job.

const TIME = /^([+-]\d\d)?\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:[.,](\d+))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?)?$/i;
const DAY_MS = 86_400_000;
/** Days of a common year before each month, and in the whole year. */
const DAYS_BEFORE = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365];
/** Days from the year 0 to 1970. */
const EPOCH_DAYS = 719_528;
const ZERO = 0x30;

export interface ParsedTime {
  readonly date: Date;
  /** Whether the text is a day alone. */
  readonly isDay: boolean;
  /** Whether the text has a time of day, but no zone. `date` then assumes UTC. */
  readonly lacksZone: boolean;
  /** Whether the text has digits below a millisecond, which `date` lacks. */
  readonly isRounded: boolean;
  /** Nanoseconds that `date` lacks. NaN if the text has even finer digits. */
  readonly finerNanos: number;
}

/** Parses ISO 8601, also as SQL databases print it. A day alone is midnight in UTC. Returns undefined for a day such as 30 February. */
export function parseTime(text: string): ParsedTime | undefined {
  const match = TIME.exec(text);
  if (match === null) return undefined;
  const [, longYear, fraction = '', zone] = match;
  const monthAt = longYear === undefined ? 5 : 8;
  const year = longYear === undefined ? 100 * below(100, text, 0) + below(100, text, 2) : Number(text.slice(0, 7));
  const days = daysSince1970(year, below(13, text, monthAt), below(32, text, monthAt + 3));
  const isDay = text.length === monthAt + 5;
  const clockMs = isDay ? 0 : msInDay(text, monthAt + 6, fraction);
  const date = new Date(days * DAY_MS + clockMs - 60_000 * offsetMinutes(zone));
  if (Number.isNaN(date.getTime())) return undefined;
  const finerNanos = fraction.length <= 3 ? 0 : nanosBelowMs(fraction);
  return { date, isDay, lacksZone: !isDay && zone === undefined, isRounded: finerNanos !== 0, finerNanos };
}

function daysSince1970(year: number, month: number, day: number): number {
  if (!(month > 0 && day > 0)) return NaN;
  const leapDay = Number(year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0));
  const inYear = DAYS_BEFORE[month - 1]! + (month > 2 ? leapDay : 0) + day;
  if (inYear > DAYS_BEFORE[month]! + (month > 1 ? leapDay : 0)) return NaN;
  const leapYears = Math.ceil(year / 4) - Math.ceil(year / 100) + Math.ceil(year / 400);
  return 365 * year + leapYears + inYear - 1 - EPOCH_DAYS;
}

/** Takes 24:00 for the end of the day. */
function msInDay(text: string, hourAt: number, fraction: string): number {
  const minutes = 60 * below(25, text, hourAt) + below(60, text, hourAt + 3);
  const seconds = text[hourAt + 5] === ':' ? below(60, text, hourAt + 6) : 0;
  const ms = (60 * minutes + seconds) * 1_000 + Number(fraction.slice(0, 3).padEnd(3, '0'));
  return ms < DAY_MS || (ms === DAY_MS && Number(fraction) === 0) ? ms : NaN;
}

function nanosBelowMs(fraction: string): number {
  return /[1-9]/.test(fraction.slice(9)) ? NaN : Number(fraction.slice(3, 9).padEnd(6, '0'));
}

function offsetMinutes(zone: string | undefined): number {
  if (zone === undefined || (zone[0] !== '+' && zone[0] !== '-')) return 0;
  const minutes = 60 * below(24, zone, 1) + (zone.length > 3 ? below(60, zone, zone.length - 2) : 0);
  return zone[0] === '-' ? -minutes : minutes;
}

/** Returns the number that two digits denote; NaN if it is not below `bound`. */
function below(bound: number, text: string, at: number): number {
  const number = 10 * (text.charCodeAt(at) - ZERO) + text.charCodeAt(at + 1) - ZERO;
  return number < bound ? number : NaN;
}
