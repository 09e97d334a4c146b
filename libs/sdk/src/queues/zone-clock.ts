import { DAY_MS } from './start-time';

/** Offset at the end of a formatted time. Some versions of ICU leave out an offset of zero. */
const OFFSET = /GMT(?:([+-])(\d\d):(\d\d))?/;

/** Clock of a time zone. A wall time is a reading of that clock, written as the time at which a clock in UTC shows the same. */
export class ZoneClock {
  private readonly format: Intl.DateTimeFormat;

  constructor(timeZone: string) {
    this.format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  }

  wallAt(timeMs: number): number {
    return timeMs + this.offsetAt(timeMs);
  }

  /** Returns the time at which the clock jumps over a wall time; undefined if it shows that wall time. */
  endOfGapAround(wallMs: number): number | undefined {
    const [before, after] = [this.offsetAt(wallMs - DAY_MS), this.offsetAt(wallMs + DAY_MS)];
    let [low, high] = [wallMs - after, wallMs - before];
    if (after <= before || this.offsetAt(low) !== before || this.offsetAt(high) !== after) return undefined;
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (this.offsetAt(middle) === before) low = middle;
      else high = middle;
    }
    return high;
  }

  private offsetAt(timeMs: number): number {
    const [, sign, hours = 0, minutes = 0] = OFFSET.exec(this.format.format(timeMs)) ?? [];
    return (sign === '-' ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes));
  }
}
