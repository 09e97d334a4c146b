import { isDate } from 'node:util/types';
import type { StartTime } from '@synod/queues';
import type { StartOptions } from '../api/options';
import { checkInteger, invalid, wrong } from '../arguments';

export const DAY_MS = 86_400_000;
/** Longest delay, and longest memory for an id: ten years. */
export const DELAY_MS_MAX = 3_653 * DAY_MS;
/** Start of the year 10000. Earlier times fit into the digits of a key. */
export const TIME_MS_END = 253_402_300_800_000;

export function startTimeOf({ delayMs, runAt }: StartOptions): StartTime {
  if (delayMs !== undefined) checkInteger(delayMs, 'delayMs', 0, DELAY_MS_MAX);
  if (runAt === undefined) return { delayMs: delayMs ?? 0, runAtMs: 0 };
  if (delayMs !== undefined) throw invalid('pass either delayMs or runAt');
  if (!isDate(runAt) || !(runAt.getTime() < TIME_MS_END))
    throw wrong(runAt, 'runAt', 'a valid Date before the year 10000');
  return { delayMs: 0, runAtMs: Math.max(0, runAt.getTime()) };
}
