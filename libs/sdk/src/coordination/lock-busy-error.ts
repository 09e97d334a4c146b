import type { LockHolder } from '../api/locks';
import { shareClass, SynodError } from '@synod/runtime';

/**
 * Error of kind `busy`: the time limit ended while somebody else held a lock or led an election.
 * @example
 * ```ts
 * await using lock = await synod.locks.acquire('report');
 * await synod.locks.acquire('report', { timeoutMs: 0 }).catch((error: unknown) => {
 *   if (error instanceof LockBusyError) console.log(error.holder?.host, error.holder?.pid);
 * });
 * ```
 */
export class LockBusyError extends SynodError {
  static {
    shareClass(this, 'LockBusyError');
  }

  constructor(
    message: string,
    /** Name of the lock or the election. */
    readonly lock: string,
    /** Process that holds the lock; undefined for an election, and for other clients of etcd. */
    readonly holder: LockHolder | undefined,
  ) {
    super('busy', message);
  }
}
