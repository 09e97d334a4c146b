import { isSystemError } from '@synod/files';
import type { JobId } from '@synod/mapreduce';
import { type Log, SynodError } from '@synod/runtime';

/**
 * Converts an error from handling a job's input or output into an error for the user. Even a bug in the master fails only the job. Crashing
 * would not help, because the next master would repeat the work and crash too.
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
