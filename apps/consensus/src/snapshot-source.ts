import type { StoreTransaction } from '@synod/runtime';

/** Member that has saved a snapshot. */
export interface SnapshotOrigin {
  /** Release of Synod. */
  readonly release: string;
  readonly cluster: string;
  readonly member: string;
  /** Last log instance that the snapshot contains. */
  readonly instance: number;
}

/**
 * Description of a snapshot file. Revisions are strings of decimal digits. The origin is empty in a file of etcd or of release 0.2.0.
 */
export interface SnapshotStatus extends SnapshotOrigin {
  readonly revision: string;
  /** Lowest revision that clients can read; −1 before the first compaction. */
  readonly compacted: string;
  /** Number of keys that exist at `revision`. */
  readonly keys: number;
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
  /** Number of records that the steps of `restore` have skipped so far, because they belong to the old cluster's own keys. */
  readonly leftOut: number;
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
