import { contains, type Footprint } from '@synod/messages';

const RUNS_MAX_DEFAULT = 100;

/** State of a transaction at the end of an attempt. */
export interface Progress {
  readonly attempt: number;
  /** Number of runs of the function that count against the limit, without the run whose result this attempt has used. */
  readonly runs: number;
  /** Limit on the runs, if the caller has chosen one. */
  readonly runsMax: number | undefined;
}

/** End of an attempt that has certainly written nothing. */
export type Abort =
  /** The function needs a newer snapshot. Without expired keys, the cause is a new collection or index. */
  | { readonly kind: 'outdated'; readonly expiredKeyCount: number }
  /** The commit was refused or withdrawn. `key` is the cause of a conflict, if it is known. */
  | { readonly kind: 'refused'; readonly footprint: Footprint; readonly key: Buffer | undefined };

export interface NextAttempt {
  /** `commit-again` sends the same reads and writes without running the function. */
  readonly action: 'run-again' | 'commit-again' | 'give-up';
  /** New value of `Progress.runs`. */
  readonly runs: number;
  /** Whether to back off first. */
  readonly pauses: boolean;
  /** Contended key at which to wait for a turn first. */
  readonly queuesAt: Buffer | undefined;
}

/** Decides what a transaction does after an abort. */
export function afterAbort(progress: Progress, abort: Abort): NextAttempt {
  const { attempt, runs, runsMax } = progress;
  const counted = { action: isLastRun(progress) ? 'give-up' : 'run-again', runs: runs + 1 } as const;
  if (abort.kind === 'outdated') {
    // A run that removes keys makes progress, so only a limit that the caller has chosen counts it.
    const isFree = runsMax === undefined && abort.expiredKeyCount > 0;
    return { ...(isFree ? { action: 'run-again', runs } : counted), pauses: false, queuesAt: undefined };
  }
  const queuesAt = abort.key;
  // After the first conflict, the queue takes the place of a pause.
  const pauses = queuesAt === undefined || attempt > 1;
  return {
    ...(mayCommitAgain(abort.footprint, abort.key) ? { action: 'commit-again', runs } : counted),
    pauses,
    queuesAt,
  };
}

export function isLastRun({ runs, runsMax = RUNS_MAX_DEFAULT }: Pick<Progress, 'runs' | 'runsMax'>): boolean {
  return runs + 1 >= runsMax;
}

/**
 * Reports whether the next attempt can send the same footprint without running the function: the transaction has increments, and the
 * conflict concerns nothing that it has read. The commit validates the reads again.
 */
function mayCommitAgain({ reads, ranges, writes }: Footprint, cause: Buffer | undefined): boolean {
  if (cause === undefined || writes.every(({ by }) => by === undefined)) return false;
  return !reads.some(({ key }) => key.equals(cause)) && !ranges.some((range) => contains(range, cause));
}
