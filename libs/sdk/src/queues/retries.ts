import type { Failure, Row, StartTime } from '@synod/queues';
import type { Random } from '@synod/runtime';
import { PermanentError, RetryLaterError } from './handler-errors';
import { startTimeOf } from './start-time';
import { describe } from './warnings';
import type { WorkSettings } from './work-options';

const BACKOFF_MS_MAX = 3_600_000;

export function attemptsMaxOf(row: Row, settings: WorkSettings): number {
  return row.attemptsMax ?? settings.attemptsMax;
}

export function givesBack(thrown: unknown): boolean {
  return thrown instanceof RetryLaterError && !thrown.countAttempt;
}

/** Decides what follows an attempt. The handler's choice goes before the message's options, and those before the worker's. */
export function failureOf(row: Row, thrown: unknown, settings: WorkSettings, random: Random): Failure {
  const next = (): StartTime => {
    if (thrown instanceof RetryLaterError && (thrown.delayMs ?? thrown.runAt) !== undefined) return startTimeOf(thrown);
    const { attempts, backoffMs = settings.backoffMs } = row;
    const pauseMs = Math.min(Math.max(backoffMs, BACKOFF_MS_MAX), backoffMs * 2 ** Math.min(attempts - 1, 40));
    return { delayMs: pauseMs + random.below(1 + Math.floor(pauseMs / 4)), runAtMs: 0 };
  };
  if (givesBack(thrown)) return { kind: 'given-back', next: next() };
  const error = describe(thrown);
  const isLast = thrown instanceof PermanentError || row.attempts >= attemptsMaxOf(row, settings);
  return isLast ? { kind: 'dead', error } : { kind: 'retried', error, next: next() };
}
