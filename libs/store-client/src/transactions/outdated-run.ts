// A snapshot holds an expired key until its deletion is logged. A transaction that has read such a key therefore has the key deleted, and
// runs again in a newer snapshot (invariant `writes-miss-expired-keys`). Only deadlines before its first run count, so the runs end.
// A transaction also runs again if it has used a collection or an index that its snapshot does not have yet.
import { BATCH_OPERATIONS_MAX } from '@synod/messages';
import type { DirectClient } from '@synod/routing';
import type { Backoff, Call } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { BufferedTransaction } from './transaction';

/** End of a run whose result does not count. */
export class OutdatedRun extends Error {
  constructor(readonly expiredKeys: readonly Buffer[]) {
    const cause =
      expiredKeys.length > 0
        ? 'read an expired key or record'
        : 'used a collection or index that is newer than its snapshot';
    super(`the transaction has ${cause}, and nothing was written; run it again`);
  }
}

/** @throws {OutdatedRun} if the transaction needs a newer definition, or has read keys that had expired at `beginTs` */
export function checkNotOutdated(transaction: BufferedTransaction, beginTs: Timestamp): void {
  const keys = transaction.keysExpiredAt(beginTs);
  if (keys.length > 0 || transaction.needsNewerDefinition) throw new OutdatedRun(keys);
}

/** Waits until expired keys are gone. A get makes the leader delete its key. */
export async function awaitDeletion(
  direct: Pick<DirectClient, 'get'>,
  keys: readonly Buffer[],
  beginTs: Timestamp,
  backoff: Backoff,
  call: Call,
): Promise<void> {
  const stays = async (key: Buffer): Promise<boolean> => {
    const { deadline } = await direct.get(key, call);
    return deadline !== undefined && deadline <= beginTs;
  };
  for (let start = 0; start < keys.length; start += BATCH_OPERATIONS_MAX) {
    const part = keys.slice(start, start + BATCH_OPERATIONS_MAX);
    while ((await Promise.all(part.map(stays))).includes(true)) await backoff.pause(call);
  }
}
