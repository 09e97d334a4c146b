export const DAY_MS = 86_400_000;
export const TIME_MAX_MS = 8.64e15;
const FIXED_OFFSET = /^(UTC|[+-](0\d|1[0-4]):[0-5]\d)$/;
/** Abbreviations have several meanings. ICU reads BST as Bangladesh, and CST as Chicago. */
const ABBREVIATION = /^(?!UTC|GMT)[a-z]{3}$/i;
/** Limits of the cache, which then takes about 10 MB. */
const KEPT = { zones: 64, days: 1 << 16 } as const;

/** Offsets from UTC during one day of UTC. No zone has changed its clocks twice in a day. */
export type DayOffsets = readonly [beforeMs: number, changeAtMs: number, afterMs: number];

const zones = new Map<string, TimeZone>();
let keptDays = 0;

/** Rules of a time zone, as this process knows them. `Intl` takes microseconds, so it is asked for each day and not for each record. */
export class TimeZone {
  private readonly days = new Map<number, DayOffsets>();

  private constructor(private readonly offsetAt: (timeMs: number) => number) {}

  /** Returns undefined for an unknown name. */
  static named(name: string): TimeZone | undefined {
    if (zones.has(name)) return zones.get(name);
    const offsetAt = rulesOf(name);
    if (offsetAt === undefined) return undefined;
    if (zones.size >= KEPT.zones) zones.clear();
    return zones.set(name, new TimeZone(offsetAt)).get(name);
  }

  /** @param day number of days since 1970 in UTC */
  offsetsOn(day: number): DayOffsets {
    const known = this.days.get(day);
    if (known !== undefined) return known;
    if (++keptDays > KEPT.days) {
      for (const zone of [this, ...zones.values()]) zone.days.clear();
      keptDays = 0;
    }
    let [low, high] = [day * DAY_MS, Math.min((day + 1) * DAY_MS, TIME_MAX_MS)];
    const before = this.days.get(day - 1)?.[2] ?? this.offsetAt(low);
    const after = this.days.get(day + 1)?.[0] ?? this.offsetAt(high);
    if (before !== after) {
      while (high - low > 1) {
        const middle = low + Math.floor((high - low) / 2);
        if (this.offsetAt(middle) === before) low = middle;
        else high = middle;
      }
    }
    const offsets = [before, high - day * DAY_MS, after] as const;
    this.days.set(day, offsets);
    return offsets;
  }
}

function rulesOf(timeZone: string): ((timeMs: number) => number) | undefined {
  if (FIXED_OFFSET.test(timeZone)) return () => offsetIn(timeZone);
  // Only some versions of Node take other spellings of an offset.
  if (ABBREVIATION.test(timeZone) || !/^[a-z]/i.test(timeZone)) return undefined;
  try {
    const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset', second: 'numeric' });
    return (timeMs) => offsetIn(format.format(timeMs));
  } catch (error) {
    if ((error as Error).name === 'RangeError') return undefined;
    throw error;
  }
}

/** Returns the milliseconds in a text such as `GMT+08:05:43`; 0 for `GMT`. */
function offsetIn(text: string): number {
  const [, sign = '+', hours = 0, minutes = 0, seconds = 0] = /([+−-])(\d\d):(\d\d)(?::(\d\d))?/.exec(text) ?? [];
  return (sign === '+' ? 1_000 : -1_000) * (3_600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
}
