import type { Timestamp } from '@synod/two-phase-commit';
import { isUpkeepKey } from './ordered-keys';
import type { ReadVersion, Write } from './transaction';

/** Atomic change outside any transaction. */
export type Mutation = KeyMutation | ConditionalWrite;

/** Writes to several keys of one collection or hash tag, which take effect at one timestamp if all checks pass. */
export interface ConditionalWrite {
  readonly kind: 'conditional';
  /** Key by which the mutation is routed and queued. */
  readonly key: Buffer;
  /** Versions that keys must have. The version 0 means that the key does not exist, whether or not it was deleted. See also `ANY_VERSION`. */
  readonly checks: readonly ReadVersion[];
  readonly writes: readonly Write[];
  /** Mark of a write that runs only if the mutation directly before it in its batch was written. */
  readonly follows?: true;
  /** Each write has an expiry of its own. */
  readonly ttlMs?: undefined;
  readonly deadline?: undefined;
}

/** Atomic change of one key. */
export type KeyMutation = ValueChange & {
  /**
   * Time to live. A put, compare-and-set or renewal replaces the key's expiry time. An increment or append keeps the expiry time, if the
   * key has one.
   */
  readonly ttlMs?: number | undefined;
  /** Timestamp at which the key expires, in place of `ttlMs`. */
  readonly deadline?: Timestamp | undefined;
};

/** Effect of a mutation on the value of its key. An undefined value stands for a key that does not exist. */
type ValueChange =
  | { readonly kind: 'put'; readonly key: Buffer; readonly value: Buffer | undefined }
  | {
      readonly kind: 'compare-and-set';
      readonly key: Buffer;
      readonly expected: Buffer | undefined;
      readonly value: Buffer | undefined;
    }
  /** Adds to an integer that is stored as decimal text. A missing key counts as 0. */
  | {
      readonly kind: 'increment';
      readonly key: Buffer;
      readonly by: number;
      /** Mark of an increment whose result has the key's deadline. */
      readonly reportDeadline?: true;
    }
  | { readonly kind: 'append'; readonly key: Buffer; readonly value: Buffer }
  /** Writes the key's value again. The outcome is `mismatch` if the key does not exist. */
  | { readonly kind: 'renew'; readonly key: Buffer }
  /** Deletes the key. The outcome is `mismatch` if the key does not exist. */
  | { readonly kind: 'delete-if-exists'; readonly key: Buffer };

/** All outcomes of a mutation. Shards store an outcome as its index in this list, so the order must never change. */
export const MUTATION_OUTCOMES = ['written', 'mismatch', 'locked', 'not-an-integer', 'too-large'] as const;

/** Result of a mutation. The key has changed only if the outcome is `written`. */
export interface MutationResult {
  readonly outcome: (typeof MUTATION_OUTCOMES)[number];
  /** New value after an increment, new length after an append, or index of the first failed check. Otherwise 0. */
  readonly number: number;
  /** Deadline of the key after an increment with `reportDeadline`, if the key has one. */
  readonly deadline?: Timestamp;
}

/** Results of a batch of mutations, in the order of the request. */
export interface BatchResult {
  /** Timestamp of the first mutation. The following mutations get consecutive timestamps. */
  readonly firstTs: Timestamp;
  /** One result for each mutation that ran. A shard may stop early if values are large; the client then sends the rest again. */
  readonly results: readonly MutationResult[];
}

/** Batch of mutations for one shard. The shard deduplicates retries by session and sequence number. */
export interface MutationBatch {
  /** Session id: a timestamp that the client obtained from the oracle. A session has one batch in flight at a time. */
  readonly session: Timestamp;
  /**
   * Hash of the name of the user who owns the session. The storage node sets this field after it has authenticated the caller; clients
   * cannot send it.
   */
  readonly owner?: bigint | undefined;
  /** Position of the batch in its session, starting at 1. */
  readonly sequence: number;
  readonly mutations: readonly Mutation[];
}

/** Size up to which a definition or a row of progress may use the reserve of a full disk. */
const UPKEEP_BYTES_MAX = 64 << 10;

/** Reports whether a write needs free space. All do, except deletions and the small rows that deleting from a collection must write. */
export function addsData(write: Mutation | Write): boolean {
  if ('writes' in write) return write.writes.some(addsData);
  if ('kind' in write && write.kind === 'delete-if-exists') return false;
  if ('by' in write || !('value' in write)) return true;
  return write.value !== undefined && (write.value.length > UPKEEP_BYTES_MAX || !isUpkeepKey(write.key));
}

/** Number of checks from which a conditional write is bulk work. Each record has one. A single record may have many more writes. */
const BULK_CHECKS_MIN = 64;

/** Reports whether a mutation writes many records at once. Such a write yields to the short requests of others. */
export function isBulkWrite(mutation: Mutation): boolean {
  return mutation.kind === 'conditional' && mutation.checks.length >= BULK_CHECKS_MIN;
}

/** Returns the total size of a mutation's key and values, in bytes. */
export function mutationBytes(mutation: Mutation): number {
  if (mutation.kind === 'conditional') {
    const checked = mutation.checks.reduce((sum, { key }) => sum + key.length, mutation.key.length);
    return mutation.writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), checked);
  }
  if (mutation.kind === 'increment' || mutation.kind === 'renew' || mutation.kind === 'delete-if-exists')
    return mutation.key.length;
  const expected = mutation.kind === 'compare-and-set' ? (mutation.expected?.length ?? 0) : 0;
  return mutation.key.length + expected + (mutation.value?.length ?? 0);
}

/** Returns the changes of single keys of which the mutations consist. */
export function writesOf(mutations: readonly Mutation[]): readonly (KeyMutation | Write)[] {
  if (mutations.every(isKeyMutation)) return mutations;
  const writes: (KeyMutation | Write)[] = [];
  for (const mutation of mutations) {
    if (mutation.kind === 'conditional') writes.push(...mutation.writes);
    else writes.push(mutation);
  }
  return writes;
}

/** Returns the keys whose versions the mutations check. */
export function checkedKeysOf(mutations: readonly Mutation[]): Buffer[] {
  const keys: Buffer[] = [];
  for (const mutation of mutations)
    if (mutation.kind === 'conditional') for (const { key } of mutation.checks) keys.push(key);
  return keys;
}

function isKeyMutation(mutation: Mutation): mutation is KeyMutation {
  return mutation.kind !== 'conditional';
}
