import type { Timestamp } from '@synod/two-phase-commit';

/** Value of a key at a timestamp, with the timestamp of its last change. */
export interface VersionedValue {
  /** Value of the key; undefined if the key did not exist. */
  readonly value: Buffer | undefined;
  /** Commit timestamp of the value, or of the deletion; 0 if the key was never written. */
  readonly version: Timestamp;
  /** Timestamp at which the key expires. */
  readonly deadline?: Timestamp | undefined;
  /** True if a transaction has its turn at the key. */
  readonly claimed?: true;
}
