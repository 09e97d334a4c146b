import type { JobId } from '@synod/mapreduce';
import { type Log, SynodError } from '@synod/runtime';
import { isSystemError } from '../waiting';

/**
 * Converts an error in the work on a job's input or output into an error for the job's user. Even a bug must not stop the process here:
 * the next master would repeat the work, and stop too.
 */
export function jobError(log: Log, job: JobId, action: string, cause: unknown): SynodError {
  if (cause instanceof SynodError) return cause;
  if (isSystemError(cause))
    return new SynodError('failed-precondition', `cannot ${action}: ${cause.message}`, { cause });
  log.error('a job met a bug of the master', { job, error: cause instanceof Error ? cause.stack : String(cause) });
  return new SynodError(
    'failed-precondition',
    `cannot ${action}: ${String(cause)}; this is a bug, see the master's log`,
    { cause },
  );
}
