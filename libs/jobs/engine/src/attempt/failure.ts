/** Record or key on which user code runs. */
export interface Place {
  /** Id under which the record or key is listed if it must be skipped. Empty for `combine`, whose failures cannot be skipped. */
  readonly id: string;
  readonly stage: 'map' | 'combine' | 'reduce';
  /** File or store key that holds the record. Empty for `combine` and `reduce`. */
  readonly document: string;
  readonly offset: number;
  /** Unit of the offset, unless it counts bytes. */
  readonly unit?: 'row';
  /** First characters of the record or key. */
  readonly preview: string;
}

/** Cause of a failed attempt. */
export interface Failure {
  /**
   * Kind of failure, which determines what happens next:
   * - `user`: the task is retried once. A bug in Synod has this kind too.
   * - `machine`: the task is retried on another worker.
   * - `input`: the job fails.
   * - `path`: the job fails only after every worker has had this kind of failure.
   */
  readonly kind: 'user' | 'machine' | 'input' | 'path';
  /** Complete description in one line, including the failing record or key and the position in the source code. */
  readonly message: string;
  readonly place?: Place | undefined;
  /** Position in the user's source code, as `file:line:column`. */
  readonly source?: string | undefined;
}

/** Failure of user code on a known record or key. */
export interface BadRecord extends Failure {
  readonly kind: 'user';
  readonly place: Place;
}

/** Error that ends an attempt with a known cause. */
export class AttemptError extends Error {
  constructor(readonly failure: Failure) {
    super(failure.message);
    this.name = 'AttemptError';
  }
}

/**
 * Describes a failure of user code.
 * @param cause what happened, such as `RangeError: too large`
 */
export function badRecord(place: Place, cause: string, source?: string): BadRecord {
  const preview = JSON.stringify(place.preview);
  const where =
    place.stage === 'map'
      ? `${preview} at ${place.unit ?? 'byte'} ${place.offset} of ${place.document}`
      : `the key ${preview}`;
  const message = `${place.stage} failed on ${where}: ${cause}${source === undefined ? '' : ` (${source})`}`;
  return { kind: 'user', message, place, source };
}

/** Returns the error for a permanent failure, which a retry cannot fix. */
export function badInput(message: string): AttemptError {
  return new AttemptError({ kind: 'input', message });
}

/** Codes of the errors for a missing or forbidden path. The cause may be the job, or a bad mount on one worker. */
export const PATH_ERRORS: readonly string[] = ['ENOENT', 'ENOTDIR', 'EISDIR', 'ELOOP', 'EACCES', 'EPERM'];

/** Returns the error for a file that this worker cannot open. */
export function badPath(message: string): AttemptError {
  return new AttemptError({ kind: 'path', message });
}
