import type { AttemptId, JobId, TaskKind } from '../ids';

/**
 * Sort key that orders task attempts by assignment time. It consists of the master's epoch and a counter. Each master has its own epoch, so
 * the key is unique even though the counter is never persisted.
 */
export interface AttemptRank {
  readonly epoch: number;
  readonly counter: number;
}

/** Parts of an attempt id. */
export interface AttemptName extends AttemptRank {
  readonly job: JobId;
  readonly kind: TaskKind;
  readonly index: number;
}

/** Returns the name of a task within its job, for example `m00012`. */
export function taskName(kind: TaskKind, index: number): string {
  return `${kind === 'map' ? 'm' : 'r'}${String(index).padStart(5, '0')}`;
}

/** Returns an id of the form `<job>-<task>.<epoch>.<counter>`, for example `wc-1-m00012.3.45`. */
export function formatAttemptId({ job, kind, index, epoch, counter }: AttemptName): AttemptId {
  return `${job}-${taskName(kind, index)}.${epoch}.${counter}`;
}

/** Returns the parts of an attempt id, or undefined if the text is not an attempt id. */
export function parseAttemptId(id: string): AttemptName | undefined {
  const [, job, letter, index, epoch, counter] = /^([a-z0-9-]+)-([mr])(\d+)\.(\d+)\.(\d+)$/.exec(id) ?? [];
  if (job === undefined) return undefined;
  const kind = letter === 'm' ? 'map' : 'reduce';
  return { job, kind, index: Number(index), epoch: Number(epoch), counter: Number(counter) };
}

/**
 * Compares two task attempts. Returns a negative number if `a` was assigned before `b`, a positive number if after, and 0 if they are the
 * same attempt.
 */
export function compareRanks(a: AttemptRank, b: AttemptRank): number {
  return a.epoch - b.epoch || a.counter - b.counter;
}
