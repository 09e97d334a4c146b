// Dates and times as ISO 8601 text. `Date` and bigints are exact, but slow, so they serve only the values that the kernel leaves.
import { isoDays, isoTimes } from '@synod/kernel';

const DAY_MS = 86_400_000;

export type Zone = 'Z' | '';

/** Returns times with all digits of their fraction. @param digits decimal digits of the unit below a second */
export function timestamps(units: BigInt64Array, digits: number, zone: Zone): string[] {
  return isoTimes(units, digits, zone, (row) => timestamp(units[row]!, digits, zone));
}

export function dates(days: Int32Array): string[] {
  return isoDays(days, (row) => isoText(days[row]! * DAY_MS).replace(/T.*/, ''));
}

export function timesOfDay(units: BigInt64Array, digits: number): string[] {
  return timestamps(units, digits, '').map((text) =>
    text.startsWith('1970-01-02') ? `24${text.slice(13)}` : text.slice(11),
  );
}

/** Returns one time of any size. */
export function timestamp(units: bigint, digits: number, zone: Zone): string {
  const perSecond = 10n ** BigInt(digits);
  const fraction = ((units % perSecond) + perSecond) % perSecond;
  const seconds = isoText(Number((units - fraction) / perSecond) * 1_000);
  if (!seconds.endsWith('Z')) return seconds;
  return `${seconds.slice(0, -5)}.${String(fraction).padStart(digits, '0')}${zone}`;
}

/** DuckDB and PostgreSQL store an infinite date as the largest value of the type, which lies beyond the range of `Date`. */
function isoText(ms: number): string {
  return Math.abs(ms) <= 8.64e15 ? new Date(ms).toISOString() : ms > 0 ? 'infinity' : '-infinity';
}
