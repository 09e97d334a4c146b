/** Id of a job. No two jobs ever have the same id. It contains only `a-z`, `0-9` and `-`, so that it can be part of a file name. */
export type JobId = string;

/** Id of a worker's session with the master. After reconnecting, a worker gets a new id and counts as a new worker with no tasks or outputs. */
export type WorkerId = string;

export type TaskKind = 'map' | 'reduce';

/**
 * Id of one attempt to run a task. For example, `<job>-m00012.3` is the third attempt at map task 12. Ids are never reused, so files that
 * an old attempt left behind cannot be confused with new ones.
 */
export type AttemptId = string;

/**
 * Formats the id of an attempt.
 * @param attempt number of the attempt, starting at 1
 */
export function attemptId(job: JobId, kind: TaskKind, index: number, attempt: number): AttemptId {
  return `${job}-${kind === 'map' ? 'm' : 'r'}${String(index).padStart(5, '0')}.${attempt}`;
}
