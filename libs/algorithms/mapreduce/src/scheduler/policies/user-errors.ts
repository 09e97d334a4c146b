import type { AttemptRank } from '../attempt-id';
import type { Blame } from '../journal';
import type { Payloads } from '../model';

/**
 * Decides how a task continues after an error in user code.
 * - If the bad record is known, the task is retried once. After a second error, the record is skipped if the job allows skipping.
 * - If the bad record is unknown, the task is retried in careful mode, which tracks the record being processed.
 *
 * Source: Dean & Ghemawat, §4.6. Differs from the paper: uses careful mode instead of a signal handler, because a signal handler cannot
 * detect a hang or a kill.
 * @returns the task's new error history, or undefined if the job must fail
 */
export function blameAfterError<P extends Payloads>(
  before: Blame<P> | undefined,
  error: { readonly record: P['record'] | undefined; readonly skipsMax: number; readonly obsolete: AttemptRank },
): Blame<P> | undefined {
  const { record, skipsMax, obsolete } = error;
  const { errors = 0, next: mode = 'first', skip = [] } = before ?? {};
  const blame = { errors: errors + 1, skip, obsolete };
  if (record === undefined) return mode === 'careful' ? undefined : { ...blame, next: 'careful' };
  if (mode === 'first') return { ...blame, next: 'repeat' };
  if (skipsMax === 0 || skip.length >= SKIP_LIST_MAX) return undefined;
  return { ...blame, next: 'first', skip: [...skip, record] };
}

/** Maximum number of bad records on a task's skip list. Adding a record to the list costs two failed attempts. */
export const SKIP_LIST_MAX = 100;
