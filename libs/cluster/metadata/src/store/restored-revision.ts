import { storeSupports, SynodError } from '@synod/runtime';
import type { Coordination } from '../port';
import { settingsCodec, settingsKey } from '../store-records';

/** Least distance from the highest saved revision. It counts only if the clock is wrong. */
const MARGIN = 1_000_000_000n;

/**
 * Returns the first revision of a restored cluster: the time in microseconds. No cluster makes a million revisions a second, so it exceeds
 * those issued after the backup, also by an earlier restore of the same backup. It fits a JavaScript number until the year 2255.
 */
export function revisionAfterRestore(highestSaved: bigint, nowMs: number): bigint {
  const [byClock, byMargin] = [BigInt(nowMs) * 1_000n, highestSaved + MARGIN];
  return byClock > byMargin ? byClock : byMargin;
}

/** @throws {SynodError} `failed-precondition` while a member of the previous release may run, which lacks the command */
export async function checkMayRaiseRevision(coordination: Coordination): Promise<void> {
  const [stored] = (await coordination.range(settingsKey())).entries;
  if (stored !== undefined && storeSupports(settingsCodec.decode(stored).storeVersion, 'raised-revisions')) return;
  throw new SynodError(
    'failed-precondition',
    'a restore needs a started store and a finished upgrade; run "synod upgrade finalize", or restore into a new cluster',
  );
}
