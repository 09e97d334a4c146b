// Days and times in rows are those of `Temporal`. To create or compare one costs 400 to 700 ns, and to read a day's fields 200 ns.
// So equal days share one object, which remembers its number, and comparisons work on numbers.
import { types } from 'node:util';

/** Kind of a time. Only times of one kind have an order, and can be equal keys. */
export type TimeKind = 'instant' | 'day' | 'local time' | 'time of day';

/** Value of a class of `Temporal`. TypeScript 6 knows its members if `lib` has `esnext`; otherwise only `toString` has a type. */
export type TemporalValue<Name extends string> = typeof globalThis extends {
  Temporal: Record<Name, { readonly prototype: infer Value }>;
}
  ? Value
  : {
      /** Name of the class. */
      readonly [Symbol.toStringTag]: `Temporal.${Name}`;
      /** Returns the value as ISO 8601 text. */
      toString(): string;
    };

/** Instant, day, local time or time of day in a row. A value that `Temporal` lacks, such as `infinity` or 24:00, is an error. */
export type Time =
  | Date
  | TemporalValue<'Instant'>
  | TemporalValue<'PlainDate'>
  | TemporalValue<'PlainDateTime'>
  | TemporalValue<'PlainTime'>;

export const DAY_MS = 86_400_000;
export const MS_NANOS = 1_000_000n;
const DAY_NANOS = 86_400_000_000_000n;
/** Number of shared days: those of 350 years. */
const SHARED_DAYS_MAX = 2 ** 17;

/** Hidden property in which a day of the ISO calendar keeps its days since 1970. */
const DAYS = Symbol.for('synod.days');

const sharedDays = new Map<number, Temporal.PlainDate>();

/** Returns the kind of a time. A `Date` is an instant, unless it is invalid. Any other value has no kind. */
export function timeKindOf(value: unknown): TimeKind | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  if (DAYS in value) return 'day';
  if (value instanceof Temporal.PlainDate) return value.calendarId === 'iso8601' ? 'day' : undefined;
  if (value instanceof Temporal.Instant) return 'instant';
  if (value instanceof Temporal.PlainDateTime) return value.calendarId === 'iso8601' ? 'local time' : undefined;
  if (value instanceof Temporal.PlainTime) return 'time of day';
  return types.isDate(value) && !Number.isNaN(value.getTime()) ? 'instant' : undefined;
}

/** @param days days since 1970 @throws {RangeError} beyond the years that `Temporal` holds */
export function dayAt(days: number): Temporal.PlainDate {
  let day = sharedDays.get(days);
  if (day !== undefined) return day;
  const date = new Date(days * DAY_MS);
  if (Number.isNaN(date.getTime())) throw outOfRange('day');
  day = new Temporal.PlainDate(date.getUTCFullYear(), date.getUTCMonth() + 1, date.getUTCDate());
  Reflect.defineProperty(day, DAYS, { value: days });
  if (sharedDays.size < SHARED_DAYS_MAX) sharedDays.set(days, day);
  return day;
}

/** Returns the days since 1970 of a value whose kind is `day`. */
export function daysOf(day: Temporal.PlainDate): number {
  const known = (day as { [DAYS]?: number })[DAYS];
  if (known !== undefined) return known;
  const days = daysFromCivil(day);
  Reflect.defineProperty(day, DAYS, { value: days });
  return days;
}

/** Source: Hinnant, "chrono-Compatible Low-Level Date Algorithms". */
function daysFromCivil({ year, month, day }: Temporal.PlainDate | Temporal.PlainDateTime): number {
  const marchYear = month > 2 ? year : year - 1;
  const leapDays = Math.floor(marchYear / 4) - Math.floor(marchYear / 100) + Math.floor(marchYear / 400);
  return 365 * marchYear + leapDays + Math.floor((153 * ((month + 9) % 12) + 2) / 5) + day - 719_469;
}

/** @param nanos nanoseconds since 1970 @throws {RangeError} beyond the years that `Temporal` holds */
export function instantAt(nanos: bigint): Temporal.Instant {
  if (nanos > 8_640_000_000_000_000_000_000n || nanos < -8_640_000_000_000_000_000_000n) throw outOfRange('time');
  return new Temporal.Instant(nanos);
}

/** @param nanos nanoseconds since 1970 on the local clock @throws {RangeError} beyond the years that `Temporal` holds */
export function localTimeAt(nanos: bigint): Temporal.PlainDateTime {
  const inDay = ((nanos % DAY_NANOS) + DAY_NANOS) % DAY_NANOS;
  const { year, month, day } = dayAt(Number((nanos - inDay) / DAY_NANOS));
  return new Temporal.PlainDateTime(year, month, day, ...clockAt(Number(inDay)));
}

/** @param nanos nanoseconds since midnight @throws {RangeError} from 24:00 on */
export function timeOfDayAt(nanos: bigint): Temporal.PlainTime {
  if (nanos < 0n || nanos >= DAY_NANOS) throw new RangeError('a time of day must lie before 24:00');
  return new Temporal.PlainTime(...clockAt(Number(nanos)));
}

/** Returns the time of a kind for which `nanosOf` gives `nanos`. */
export function timeAt(kind: TimeKind, nanos: bigint): Exclude<Time, Date> {
  if (kind === 'day') return dayAt(Number(nanos / DAY_NANOS));
  if (kind === 'instant') return instantAt(nanos);
  return kind === 'local time' ? localTimeAt(nanos) : timeOfDayAt(nanos);
}

/** Returns the nanoseconds since 1970, on the value's own clock; for a time of day, those since midnight. */
export function nanosOf(time: Time): bigint {
  if (time instanceof Temporal.Instant) return time.epochNanoseconds;
  if (time instanceof Temporal.PlainDate) return BigInt(daysOf(time)) * DAY_NANOS;
  if (time instanceof Temporal.PlainDateTime) return BigInt(daysFromCivil(time)) * DAY_NANOS + BigInt(nanosInDay(time));
  return time instanceof Temporal.PlainTime ? BigInt(nanosInDay(time)) : BigInt(time.getTime()) * MS_NANOS;
}

/** Returns the `Date` of an instant; undefined if the instant has digits below a millisecond. */
export function exactDate(instant: Temporal.Instant): Date | undefined {
  return instant.epochNanoseconds % MS_NANOS === 0n ? new Date(instant.epochMilliseconds) : undefined;
}

/** Returns ISO 8601 text. An instant or a local time has 3, 6 or 9 digits after its seconds, and only an instant ends in `Z`. */
export function timeText(time: Time): string {
  if (types.isDate(time)) return time.toISOString();
  if (time instanceof Temporal.PlainDate || time instanceof Temporal.PlainTime) return time.toString();
  const finer = Number(nanosOf(time) % MS_NANOS);
  return time.toString({ fractionalSecondDigits: finer === 0 ? 3 : finer % 1_000 === 0 ? 6 : 9 });
}

function nanosInDay(time: Temporal.PlainTime | Temporal.PlainDateTime): number {
  const seconds = 3_600 * time.hour + 60 * time.minute + time.second;
  return 1e9 * seconds + 1e6 * time.millisecond + 1e3 * time.microsecond + time.nanosecond;
}

/** Returns the hour, minute, second, millisecond, microsecond and nanosecond. */
function clockAt(nanos: number): [number, number, number, number, number, number] {
  const part = (unit: number, count: number): number => Math.floor(nanos / unit) % count;
  return [part(3.6e12, 24), part(6e10, 60), part(1e9, 60), part(1e6, 1_000), part(1e3, 1_000), nanos % 1_000];
}

function outOfRange(what: string): RangeError {
  return new RangeError(`a ${what} is infinite, or lies more than 270,000 years from today`);
}
