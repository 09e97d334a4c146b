// Numbers and times. Units are symbols, which read the same in both languages.

const GROUPED = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const TIME = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const DATE_AND_TIME = new Intl.DateTimeFormat('sv', { dateStyle: 'short', timeStyle: 'medium' });
const DAY_MS = 24 * 3_600_000;

/** Formats a number with at least two significant digits. */
export function numberText(value: number): string {
  return Math.abs(value) >= 10 ? GROUPED.format(value) : String(Number(value.toPrecision(2)));
}

export function bytesText(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${numberText(bytes / 1_024 ** power)}\u00a0${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

export function durationText(ms: number): string {
  const units = [
    [2 * DAY_MS, DAY_MS, 'd'],
    [7_200_000, 3_600_000, 'h'],
    [120_000, 60_000, 'min'],
    [1_000, 1_000, 's'],
  ] as const;
  const [, size = 1, unit = 'ms'] = units.find(([from]) => ms >= from) ?? [];
  return `${numberText(ms / size)}\u00a0${unit}`;
}

/** Formats a timestamp in the visitor's time zone. Omits the date only if it is today's. */
export function timeText(ms: number): string {
  const isToday = new Date(ms).toDateString() === new Date().toDateString();
  return (isToday ? TIME : DATE_AND_TIME).format(ms);
}

/** Formats the time of day alone, for a timestamp of the last hour. */
export function clockText(ms: number): string {
  return TIME.format(ms);
}
