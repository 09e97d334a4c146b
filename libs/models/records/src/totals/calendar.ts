// Hours, days, ISO weeks, months and years of the Gregorian calendar. Totals know a period by its start, which sorts well: an hour by its
// milliseconds since 1970 in UTC, and a longer period by the number of its first day since 1970.
import { isDate } from 'node:util/types';
import { describe, FieldError } from '../field-error';
import type { Period } from './aggregation';
import { DAY_MS, type DayOffsets, TIME_MAX_MS, TimeZone } from './time-zone';

const HOUR_MS = 3_600_000;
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

  /** Returns the start of a date's period; null for null. */
  startOf(value: unknown): number | null {
    const { field, unit } = this.period;
    if (value === null) return null;
    if (!isDate(value)) throw new FieldError(field, `is ${describe(value)}: ${unit}Of takes Dates`);
    const timeMs = value.getTime();
    const localMs = timeMs + this.offsetAt(timeMs);
    // As in PostgreSQL's `date_trunc`, an hour keeps the offset of its date. So an hour that the clocks repeat gives two groups.
    if (unit === 'hour') return timeMs - modulo(localMs, HOUR_MS);
    const day = Math.floor(localMs / DAY_MS);
    if (unit === 'day') return day;
    if (unit === 'year') return day - daysIntoYear(dateInCycle(day));
    // The first day of 1970 was a Thursday.
    return day - (unit === 'week' ? modulo(day + 3, 7) : dateInCycle(day).getUTCDate() - 1);
  }

  /** Returns a text such as `2030-01-31T20:00+08:00`, `2030-01-31`, `2030-W05`, `2030-01` or `2030`. */
  nameOf(start: number): string {
    const { unit } = this.period;
    if (unit === 'hour') return this.hourNameOf(start);
    if (unit === 'day') return dayText(start);
    if (unit === 'month') return dayText(start).slice(0, -3);
    if (unit === 'year') return yearText(start);
    // A week belongs to the year of its Thursday.
    const thursday = start + 3;
    const week = 1 + Math.floor(daysIntoYear(dateInCycle(thursday)) / 7);
    return `${yearText(thursday)}-W${String(week).padStart(2, '0')}`;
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

  private hourNameOf(startMs: number): string {
    // The first hour may begin before the earliest `Date`.
    const offsetMs = this.offsetAt(Math.max(startMs, -TIME_MAX_MS));
    const localMs = startMs + offsetMs;
    const offset = (offsetMs < 0 ? '-' : '+') + clockText(Math.abs(offsetMs));
    return `${dayText(Math.floor(localMs / DAY_MS))}T${clockText(localMs)}${offset}`;
  }

  private offsetAt(timeMs: number): number {
    const day = Math.floor(timeMs / DAY_MS);
    const [before, changeAt, after] = this.offsetsOn(day);
    return timeMs - day * DAY_MS < changeAt ? before : after;
  }
}

/** Returns the same day in the 400 years from 1970. A period may begin before the earliest `Date`. */
function dateInCycle(day: number): Date {
  return new Date(modulo(day, CYCLE.days) * DAY_MS);
}

function daysIntoYear(midnight: Date): number {
  return (midnight.getTime() - Date.UTC(midnight.getUTCFullYear())) / DAY_MS;
}

function modulo(value: number, divisor: number): number {
  return ((value % divisor) + divisor) % divisor;
}

/** Returns a text such as `20:00`, with seconds unless they are 0. */
function clockText(timeMs: number): string {
  return new Date(modulo(timeMs, DAY_MS)).toISOString().slice(11, timeMs % 60_000 === 0 ? 16 : 19);
}

function dayText(day: number): string {
  return yearText(day) + dateInCycle(day).toISOString().slice(4, 10);
}

/** Writes the year of a day as `toISOString` does. */
function yearText(day: number): string {
  const year = dateInCycle(day).getUTCFullYear() + CYCLE.years * Math.floor(day / CYCLE.days);
  if (year >= 0 && year <= 9999) return String(year).padStart(4, '0');
  return (year < 0 ? '-' : '+') + String(Math.abs(year)).padStart(6, '0');
}
