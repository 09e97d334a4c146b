// Days, ISO weeks and months of the Gregorian calendar. Totals know a period by the number of its first day since 1970, which sorts well.
import { isDate } from 'node:util/types';
import { describe, FieldError } from '../field-error';
import type { Period } from './aggregation';
import { DAY_MS, type DayOffsets, TimeZone } from './time-zone';

/** The calendar repeats after 400 years, with its weekdays. */
const CYCLE = { years: 400, days: 146_097 } as const;

/** Days of UTC that a node has met, by the offsets that it has used for them. */
export type UsedOffsets = Record<string, number[]>;

/**
 * Finds the periods of the dates in one field. Invariant `one-calendar`: a result follows the client's rules of the zone. Each version of
 * Node has its own copy of these rules, so a node reports the offsets that it has used, and the client checks them.
 */
export class Calendar {
  private readonly zone: TimeZone;
  private readonly used = new Map<number, DayOffsets>();

  constructor(private readonly period: Period) {
    // The client has checked the name. A node that does not know it yet goes on, and its offsets then fail the client's check.
    this.zone = TimeZone.named(period.zone) ?? (TimeZone.named('UTC') as TimeZone);
  }

  /** Approximate size of `usedOffsets`. */
  get bytes(): number {
    return 16 * this.used.size;
  }

  /** Returns the first day of a date's period; null for null. */
  startOf(value: unknown): number | null {
    const { field, unit } = this.period;
    if (value === null) return null;
    if (!isDate(value)) throw new FieldError(field, `is ${describe(value)}: ${unit}Of takes Dates`);
    const day = this.localDayOf(value.getTime());
    if (unit === 'day') return day;
    // The first day of 1970 was a Thursday.
    return day - (unit === 'week' ? modulo(day + 3, 7) : dateInCycle(day).getUTCDate() - 1);
  }

  /** Returns a text such as `2030-01-31`, `2030-W05` or `2030-01`. */
  nameOf(start: number): string {
    const { unit } = this.period;
    // A week belongs to the year of its Thursday.
    const day = unit === 'week' ? start + 3 : start;
    const date = dateInCycle(day);
    const year = yearText(date.getUTCFullYear() + CYCLE.years * Math.floor(day / CYCLE.days));
    if (unit !== 'week') return year + date.toISOString().slice(4, unit === 'day' ? 10 : 7);
    const week = 1 + Math.floor((date.getTime() - Date.UTC(date.getUTCFullYear())) / (7 * DAY_MS));
    return `${year}-W${String(week).padStart(2, '0')}`;
  }

  usedOffsets(): UsedOffsets {
    const used: UsedOffsets = {};
    for (const [day, offsets] of this.used) (used[offsets.join()] ??= []).push(day);
    return used;
  }

  /** The days then count as used, because a node passes the totals of other nodes on as its own. */
  agreesWith(used: UsedOffsets): boolean {
    return Object.entries(used).every(([text, days]) => days.every((day) => this.offsetsOn(day).join() === text));
  }

  private offsetsOn(day: number): DayOffsets {
    let offsets = this.used.get(day);
    if (offsets === undefined) this.used.set(day, (offsets = this.zone.offsetsOn(day)));
    return offsets;
  }

  private localDayOf(timeMs: number): number {
    const day = Math.floor(timeMs / DAY_MS);
    const sinceMidnight = timeMs - day * DAY_MS;
    const [before, changeAt, after] = this.offsetsOn(day);
    return day + Math.floor((sinceMidnight + (sinceMidnight < changeAt ? before : after)) / DAY_MS);
  }
}

/** Returns the same day in the 400 years from 1970. A period may begin before the earliest `Date`. */
function dateInCycle(day: number): Date {
  return new Date(modulo(day, CYCLE.days) * DAY_MS);
}

function modulo(value: number, divisor: number): number {
  return ((value % divisor) + divisor) % divisor;
}

/** Writes a year as `toISOString` does. */
function yearText(year: number): string {
  if (year >= 0 && year <= 9999) return String(year).padStart(4, '0');
  return (year < 0 ? '-' : '+') + String(Math.abs(year)).padStart(6, '0');
}
