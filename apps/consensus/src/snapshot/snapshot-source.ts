import type { StoreTransaction } from '@synod/runtime';

/** Description of a snapshot file. Revisions are strings of decimal digits. */
export interface SnapshotStatus {
  readonly revision: string;
  /** Lowest revision that clients can read; −1 before the first compaction. */
  readonly compacted: string;
  /** Number of stored versions of all keys, including replaced versions and deletions. */
  readonly versions: number;
  readonly leases: number;
  /** Hash of all records, as eight hexadecimal digits. */
  readonly hash: string;
  readonly sizeBytes: number;
}

/** One step of a snapshot restore. Runs in one transaction, and returns the number of restored records. */
export type RestoreStep = (transaction: StoreTransaction) => number;

/** Snapshot file that is open for reading. */
export interface SnapshotSource {
  /**
   * Reads and verifies the whole snapshot file, and returns its status.
   * @throws {SynodError} `corrupt`
   */
  status(): SnapshotStatus | Promise<SnapshotStatus>;
  /**
   * Yields the steps that restore the snapshot into an empty store, under `STORE_PREFIX`. Do not use the store until all steps have run,
   * because corruption may be detected only at the end of the file.
   * @throws {SynodError} `corrupt`; `invalid-argument` if Synod cannot store a record
   */
  restore(): Iterable<RestoreStep> | AsyncIterable<RestoreStep>;
  close(): Promise<void>;
}
