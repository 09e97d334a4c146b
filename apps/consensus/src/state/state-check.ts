import type { StoreTransaction } from '@synod/runtime';
import { hashRecord, SetHash } from '@synod/membership';
import type { KeySpace } from './key-space';

/** Byte budget for one `checkState` call. */
const STEP_BYTES_MAX = 128 * 1024;

export interface CheckedStretch {
  readonly hash: bigint;
  /** Key at which the state check resumes; undefined if all keys have been checked. */
  readonly next: Buffer | undefined;
}

/**
 * Hashes a part of the replicated state.
 * Invariant `replicas-are-equal`: all members get the same hash at the same log position.
 */
export function checkState(
  keySpace: KeySpace,
  transaction: StoreTransaction,
  start: Buffer,
  entries: number,
): CheckedStretch {
  const hash = new SetHash();
  let left = entries;
  let bytes = 0;
  for (const { key, value } of keySpace.records(transaction, start)) {
    if (left-- === 0 || bytes >= STEP_BYTES_MAX) return { hash: hash.value, next: key };
    hash.add(hashRecord(key, value));
    bytes += key.length + value.length;
  }
  return { hash: hash.value, next: undefined };
}
