import type { Timestamp } from '@synod/two-phase-commit';

/** Key and value that a range read returns. */
export interface Row {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly version: Timestamp;
  /** Timestamp at which the key expires; undefined if the key has no time to live. */
  readonly deadline?: Timestamp | undefined;
}
