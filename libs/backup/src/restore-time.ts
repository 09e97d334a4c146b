import { LOGICAL_BITS } from '@synod/metadata';
import type { StoreClient } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';

/**
 * Returns a new timestamp, and the present by which the deadlines of a backup count. That is the time of the members' clocks, so that a
 * cluster whose time has jumped ahead since the backup drops no key for it.
 * @param savedTs timestamp of the backup
 */
export async function readRestoreTime(
  timestamps: Pick<StoreClient['timestamps'], 'next' | 'latest'>,
  savedTs: Timestamp,
): Promise<{ readonly nowTs: Timestamp; readonly presentTs: Timestamp }> {
  const nowTs = await timestamps.next();
  const clocksTs = nowTs - (BigInt(timestamps.latest.aheadMs) << LOGICAL_BITS);
  if (clocksTs >= savedTs) return { nowTs, presentTs: clocksTs };
  // A slow clock in another cluster must not lengthen a time to live.
  return { nowTs, presentTs: nowTs > savedTs ? nowTs : savedTs };
}
