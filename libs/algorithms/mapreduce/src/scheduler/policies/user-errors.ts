import type { AttemptRank } from '../attempt-id';
import type { Blame } from '../journal';
import type { Payloads } from '../model';

/**
 * Decides how a task continues after an error of user code. The task is repeated once, in careful mode if the record is unknown. A second
 * error puts the record on the skip list, if the job allows that.
 * Source: Dean & Ghemawat, §4.6. Differs from the paper: careful mode replaces the signal handler, which cannot see a hang or a kill.
 * @returns the task's new history, or undefined if the job must fail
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

/** Maximum length of a task's skip list. Each record on the list has cost two attempts. */
export const SKIP_LIST_MAX = 100;
