import { Cron } from 'croner';
import { checkText, invalid } from '../arguments';
import { ZoneClock } from './zone-clock';

/** Delay after which a due time counts as missed. */
const MISSED_MS = 60_000;

/** Internal method of the library, which is bundled. The tests of daylight saving cover it. */
interface Search {
  _nextTarget(after: Date, present: Date): Date | null;
}

/** Due times of a cron line in a time zone. */
export class DueTimes {
  private readonly cron: Cron;
  /** Line on a clock that skips no hour, and the clock of the zone; undefined for an interval, and in UTC. */
  private readonly fixed: { readonly wall: Cron; readonly clock: ZoneClock } | undefined;

  /** @throws {SynodError} `invalid-argument` for a wrong line or zone */
  constructor(line: unknown, timeZone: unknown) {
    checkText(line, 'cron');
    checkText(timeZone, 'timeZone');
    try {
      new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions();
    } catch {
      throw invalid(`timeZone ${JSON.stringify(timeZone)} is unknown: pass an IANA name such as "Asia/Shanghai"`);
    }
    try {
      // The library would read a date as a single run.
      if (line.includes(':')) throw new Error('it has a colon');
      // Without a function, the library sets no timer.
      this.cron = new Cron(line, { timezone: timeZone, fixedTimeRule: 'no-wildcard' });
    } catch (error) {
      const reason = (error as Error).message.replace(/^CronPattern: /, '');
      throw invalid(`cron ${JSON.stringify(line)} is no cron line, such as "0 3 * * *": ${JSON.stringify(reason)}`);
    }
    if (timeZone !== 'UTC' && hasFixedTimes(line))
      this.fixed = { wall: new Cron(line, { timezone: 'UTC' }), clock: new ZoneClock(timeZone) };
  }

  /** Returns the first due time after a time; undefined if there is none. */
  after(timeMs: number): number | undefined {
    const nextMs = firstAfter(this.cron, timeMs);
    if (this.fixed === undefined) return nextMs;
    // The library drops a skipped time if the gap ends on the next day, as in Greenland.
    const { wall, clock } = this.fixed;
    const wallMs = firstAfter(wall, clock.wallAt(timeMs));
    const gapEndMs = wallMs === undefined ? undefined : clock.endOfGapAround(wallMs);
    return gapEndMs === undefined ? nextMs : Math.min(gapEndMs, nextMs ?? Infinity);
  }

  /** Returns the first time from the due time `dueMs` on that is not both missed and overtaken by a later one. */
  withoutMissed(dueMs: number, nowMs: number): number {
    if (nowMs - dueMs <= MISSED_MS) return dueMs;
    const isPast = (timeMs: number | undefined): timeMs is number => timeMs !== undefined && timeMs <= nowMs;
    const recent = this.after(nowMs - MISSED_MS - 1);
    if (isPast(recent)) return recent;
    // Bisection, because a process may have been away for millions of due times.
    let [latest, high] = [dueMs, nowMs];
    while (high - latest > 1) {
      const middle = Math.floor((latest + high) / 2);
      const next = this.after(middle);
      if (isPast(next)) latest = next;
      else if (middle - latest < 1_000) break;
      else high = middle;
    }
    return latest;
  }
}

function firstAfter(cron: Cron, timeMs: number): number | undefined {
  // `nextRun` is this call with the application's clock as the present, which it does not need, and which a simulation must not read.
  const time = new Date(timeMs);
  return (cron as unknown as Search)._nextTarget(time, time)?.getTime();
}

/** Reports whether a valid line has no wildcard and no step in its second, minute and hour. */
function hasFixedTimes(line: string): boolean {
  const fields = line.trim().split(/\s+/);
  if (fields.length === 1) return fields[0]?.toLowerCase() !== '@hourly';
  return fields.slice(0, fields.length === 5 ? 2 : 3).every((field) => !/[*?/]/.test(field));
}
