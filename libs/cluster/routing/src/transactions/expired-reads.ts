// A snapshot holds an expired key until its deletion is logged. A transaction that has read such a key therefore has the key deleted, and
// runs again in a newer snapshot (invariant `writes-miss-expired-keys`). Only deadlines before its first run count, so the runs end.
import { BATCH_OPERATIONS_MAX } from '@synod/messages';
import type { Backoff, Call } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { DirectClient } from '../key-value/direct-client';
import type { BufferedTransaction } from './transaction';

/** End of a run whose result does not count. */
export class ExpiredReads extends Error {
  constructor(readonly keys: readonly Buffer[]) {
    super('the transaction has read an expired key or record, and nothing was written; run it again');
  }
}

/** @throws {ExpiredReads} if the transaction has read keys that had expired at `beginTs` */
export function checkNoneExpired(transaction: BufferedTransaction, beginTs: Timestamp): void {
  const keys = transaction.keysExpiredAt(beginTs);
  if (keys.length > 0) throw new ExpiredReads(keys);
}

/** Waits until expired keys are gone. A get makes the leader delete its key, but a leader of release 0.3.0 leaves that to its sweep. */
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
