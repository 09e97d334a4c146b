import type { Timestamp } from '@synod/two-phase-commit';

/** Atomic change of one key, outside any transaction. */
export type Mutation = ValueChange & {
  /**
   * Time to live. A put, compare-and-set or renewal replaces the key's expiry time. An increment or append keeps the expiry time, if the
   * key has one.
   */
  readonly ttlMs?: number | undefined;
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
  | { readonly kind: 'increment'; readonly key: Buffer; readonly by: number }
  | { readonly kind: 'append'; readonly key: Buffer; readonly value: Buffer }
  /** Writes the key's value again. The outcome is `mismatch` if the key does not exist. Needs store version 4. */
  | { readonly kind: 'renew'; readonly key: Buffer };

/** All outcomes of a mutation. Shards store an outcome as its index in this list, so the order must never change. */
export const MUTATION_OUTCOMES = ['written', 'mismatch', 'locked', 'not-an-integer', 'too-large'] as const;

/** Result of a mutation. The key has changed only if the outcome is `written`. */
export interface MutationResult {
  readonly outcome: (typeof MUTATION_OUTCOMES)[number];
  /** New value after an increment, or new length after an append. Otherwise 0. */
  readonly number: number;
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

/** Reports whether a write may store a value. True for every write except a deletion. */
export function addsData(write: Mutation | { readonly value: Buffer | undefined }): boolean {
  return 'by' in write || !('value' in write) || write.value !== undefined;
}

/** Returns the total size of a mutation's key and values, in bytes. */
export function mutationBytes(mutation: Mutation): number {
  if (mutation.kind === 'increment' || mutation.kind === 'renew') return mutation.key.length;
  const expected = mutation.kind === 'compare-and-set' ? (mutation.expected?.length ?? 0) : 0;
  return mutation.key.length + expected + (mutation.value?.length ?? 0);
}
