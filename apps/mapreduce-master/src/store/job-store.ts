import type { JobId } from '@synod/mapreduce';
import { type StoreFeature, SynodError } from '@synod/runtime';
import type { AcceptedJob, SizedSplit } from '../job';

/** Rows that a job reads. */
export interface InputRows {
  readonly prefix: Buffer;
  /** Condition on the records of a collection, as JSON. */
  readonly condition?: string | undefined;
  /** Fields of the condition that the collection's shape does not check. */
  readonly unchecked?: readonly string[] | undefined;
  /** True if a prefix without keys is a mistake. */
  readonly needsKeys?: boolean;
  readonly readTs: bigint;
  /** Token of the job. In a secure cluster, the master's own certificate gives no access to the store. */
  readonly token: string | undefined;
}

/** Store operations that the master needs. The master may repeat any call, either after a transient error or after a leader change. */
export interface JobStore {
  /** Refuses a namespace that is being dropped. */
  checkNamespace(name: string): Promise<void>;
  /** Returns the timestamp of a new snapshot. The snapshot contains all writes that were acknowledged before this call. */
  openSnapshot(): Promise<bigint>;
  /** Protects a snapshot from garbage collection until the caller calls `release` on the result. */
  hold(ts: bigint): { release(): void };
  /**
   * Divides rows into splits.
   * @param splitBytesFor returns the size of a split for an estimated size of the input
   * @throws {SynodError} `not-found` if there is no such collection, or if no key has a prefix that must have keys
   */
  split(rows: InputRows, splitBytesFor: (inputBytes: number) => number): Promise<SizedSplit[]>;
  /**
   * Samples the input values, and returns the first bytes of each. The master uses the sample to choose the boundaries of range partitions.
   */
  sample(rows: InputRows): Promise<Buffer[]>;
  /** Refuses an input that is a missing collection, or whose condition cannot be planned. */
  checkInput(rows: InputRows): Promise<void>;
  /** Refuses an output in the store that cannot take results. */
  checkOutput(job: Pick<AcceptedJob, 'token' | 'settings'>): Promise<void>;
  /** @throws {SynodError} `already-exists` if a prefix has keys, or the prefix of a collection has records */
  checkEmpty(prefix: Buffer, token: string | undefined): Promise<void>;
  /**
   * Allows the attempts of a job to write their results.
   * @param confirm throws if another master has taken over
   * @throws {SynodError} `already-exists` if an output that must be new holds data
   */
  openOutput(id: JobId, job: AcceptedJob, confirm: () => Promise<void>): Promise<void>;
  /** Checks a job whose tasks are done. @throws {SynodError} `invalid-argument` if two of its results have one key */
  checkResults(id: JobId, job: AcceptedJob): Promise<void>;
  /** Deletes all rows of a job's output that the job has not written. Its tasks must be done. */
  removeOldRows(id: JobId, job: AcceptedJob): Promise<void>;
  /** Reports whether all nodes know a feature, because the upgrade that brings it is finalized. */
  supports(feature: StoreFeature): Promise<boolean>;
  /** Closes a job's output in the store. All later writes by the job's task attempts fail. */
  closeOutput(id: JobId, job: AcceptedJob): Promise<void>;
}

/** Placeholder for a master that runs without a cluster. */
export const noStore: JobStore = {
  checkNamespace: () => Promise.resolve(),
  checkInput: refuse,
  checkOutput: refuse,
  checkEmpty: refuse,
  checkResults: refuse,
  removeOldRows: refuse,
  openSnapshot: refuse,
  hold: refuse,
  split: refuse,
  sample: refuse,
  openOutput: refuse,
  closeOutput: refuse,
  supports: () => Promise.resolve(true),
};

function refuse(): never {
  throw new SynodError('failed-precondition', 'this master was started without --consensus, so there is no store');
}
