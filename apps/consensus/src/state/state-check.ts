import { createHash } from 'node:crypto';
import { ByteWriter, type StoreTransaction, SynodError } from '@synod/runtime';
import type { KeySpace } from './key-space';

/** Byte budget for one `checkState` call. */
const STEP_BYTES_MAX = 128 * 1024;

export interface CheckedStretch {
  /** First 64 bits of a SHA-256. A change that passes the CRC-32 of its block would pass another CRC-32 too. */
  readonly hash: bigint;
  /** Key at which the state check resumes; undefined if all keys have been checked. */
  readonly next: Buffer | undefined;
}

/**
 * Hashes a part of the replicated state.
 * Invariant `replicas-are-equal`: all members get the same hash at the same log position.
 * @returns undefined if the part has a damaged block, which the store reports itself
 */
export function checkState(
  keySpace: KeySpace,
  transaction: StoreTransaction,
  start: Buffer,
  entries: number,
): CheckedStretch | undefined {
  // One hash of all records, because a native call costs more than hashing a small record.
  const joined = new ByteWriter();
  let left = entries;
  let bytes = 0;
  let next: Buffer | undefined;
  try {
    for (const { key, value } of keySpace.records(transaction, start)) {
      if (left-- === 0 || bytes >= STEP_BYTES_MAX) {
        next = key;
        break;
      }
      joined.blob(key).blob(value);
      bytes += key.length + value.length;
    }
  } catch (error) {
    if (error instanceof SynodError && error.kind === 'corrupt') return undefined;
    throw error;
  }
  return { hash: createHash('sha256').update(joined.lend()).digest().readBigUInt64BE(), next };
}
