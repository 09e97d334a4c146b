import type { Timestamp } from '@synod/two-phase-commit';
import { keyText } from '../rows/key-text';
import type { LockTable } from '../rows/lock-table';
import type { ShardRowsWriter } from '../rows/shard-rows';

/**
 * Applies an `expire` command. Checks each deadline again, because a write may have renewed the key after the leader proposed the command.
 * Invariant `keys-live-until-their-deadline`: a key is deleted only if its newest version has a deadline at or below `ts`.
 * @returns the expired keys that were not deleted because a transaction has locked them
 */
export function expire(rows: ShardRowsWriter, locks: LockTable, keys: readonly Buffer[], ts: Timestamp): Buffer[] {
  const locked: Buffer[] = [];
  for (const key of keys) {
    const deadline = rows.newestDeadline(key);
    if (deadline === undefined) rows.dropDeadline(key);
    else if (deadline > ts) continue;
    else if (locks.blocksWrite(keyText(key)) !== undefined) locked.push(key);
    else {
      rows.putVersion(key, ts, undefined);
      rows.dropDeadline(key);
    }
  }
  return locked;
}
