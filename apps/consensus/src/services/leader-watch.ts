import type { Timers } from '@synod/runtime';
import { EtcdError } from '../state/errors';
import type { ServedMember } from './member';

/** Number of consecutive checks without a leader after which a stream fails. Source: etcd, `maxNoLeaderCnt`. */
const LOOKS_MAX = 3;

/**
 * Waits for `work` and returns its result. Rejects with `no-leader` if this member knows of no leader for several election timeouts in a
 * row. Source: etcd, `monitorLeader`.
 */
export function whileLed<T>(member: ServedMember, timers: Timers, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    let missing = 0;
    let cancel = (): void => undefined;
    const look = (): void => {
      missing = member.host.hasLeader ? 0 : missing + 1;
      if (missing === LOOKS_MAX) reject(new EtcdError('no-leader'));
      else cancel = timers.after(member.host.electionTimeoutUs, look);
    };
    look();
    void work.finally(() => cancel()).then(resolve, reject);
  });
}
