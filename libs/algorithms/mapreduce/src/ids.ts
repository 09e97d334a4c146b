/** Id of a job. No two jobs ever have the same id. It contains only `a-z`, `0-9` and `-`, so that it can be part of a file name. */
export type JobId = string;

/** Id of one worker process. The id stays the same across sessions, and changes when the worker restarts. */
export type WorkerId = string;

export type TaskKind = 'map' | 'reduce';

/**
 * Id of one attempt to run a task. For example, `<job>-m00012.3.45` runs map task 12, and is assignment 45 of the master with epoch 3.
 * Ids are never reused, so files that an old attempt left behind cannot be confused with new ones.
 */
export type AttemptId = string;
