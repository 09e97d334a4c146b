import type { Timestamp } from '@synod/two-phase-commit';

/** Version of a key that a transaction has read. The transaction can commit only if this version is still current. */
export interface ReadVersion {
  readonly key: Buffer;
  /** Timestamp of the commit that wrote or deleted the key; 0 if the key never existed. */
  readonly version: Timestamp;
  /** Mark of a live check, which a shard compares as it does the checks of a conditional write. */
  readonly live?: true;
}

/** End of the life of a value that a transaction writes. At most one field is set; without both, the key is permanent. */
export interface Expiry {
  /** Time to live, from the commit timestamp. An increment keeps the deadline that its key has. */
  readonly ttlMs?: number | undefined;
  /** Timestamp at which the key expires. Only for a put. */
  readonly deadline?: Timestamp | undefined;
}

export function expires({ ttlMs, deadline }: Expiry): boolean {
  return ttlMs !== undefined || deadline !== undefined;
}

/** Change that a transaction makes to a key. Without `value` and `by`, the transaction deletes the key. */
export interface Write extends Expiry {
  readonly key: Buffer;
  readonly value: Buffer | undefined;
  /** Amount to add to the key's integer at the commit. An increment has no `value`. */
  readonly by?: number;
}

/** Range of keys that a transaction has scanned. The transaction can commit only if the range still has the same rows. */
export interface ReadRange {
  readonly start: Buffer;
  /** End of the range, excluded. */
  readonly end: Buffer;
  readonly readTs: Timestamp;
}

/** Reads and writes of a transaction attempt, on all shards or on one shard. */
export interface Footprint {
  readonly reads: readonly ReadVersion[];
  readonly ranges: readonly ReadRange[];
  readonly writes: readonly Write[];
}
