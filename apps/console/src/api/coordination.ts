// Keys, leases, locks and watches of the coordination service.
import type { Shown } from './answers';

export interface CoordinationKey {
  key: Shown;
  version: string;
  revision: string;
  /** Lease id in hexadecimal; empty if the key has no lease. */
  lease: string;
}

export interface KeyHistory {
  /** Versions since the key was last created, newest first. Empty if the key does not exist. */
  versions: { version: string; revision: string; value: Shown }[];
  /** Reason why older versions are missing. */
  older?: 'compacted' | 'more' | undefined;
}

/** Number of leases on one page. */
export const PAGE_LEASES = 50;

export interface Lease {
  id: string;
  remainingSeconds: number;
  grantedSeconds: number;
  keyCount: number;
  keys: Shown[];
}

export interface Lock {
  name: Shown;
  /** Holder, and then the first waiters. */
  queue: LockPlace[];
  waiterCount: number;
}

export interface LockPlace {
  lease: string;
  /** Process that holds the lock or waits for it; absent for an election, and for other clients of etcd. */
  process?: { host: Shown; pid: number; sinceMs: number } | undefined;
}

export interface WatchedRange {
  kind: 'key' | 'prefix' | 'range';
  start: Shown;
  end: Shown;
  member: string;
  count: number;
  behindCount: number;
}
