import type { LockHolder } from '../api/locks';
import { shareClass, SynodError } from '@synod/runtime';

/** Error of kind `busy`: the time limit ended while somebody else held a lock or led an election. */
export class LockBusyError extends SynodError {
  static {
    shareClass(this, 'LockBusyError');
  }

  /**
   * @param lock name of the lock or the election
   * @param holder process that holds the lock; undefined for an election, and for other clients of etcd
   */
  constructor(
    message: string,
    readonly lock: string,
    readonly holder: LockHolder | undefined,
  ) {
    super('busy', message);
  }
}
