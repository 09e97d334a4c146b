import type { JobId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import type { AcceptedJob, SizedSplit } from '../job';

/** Rows that a job reads. */
export interface InputRows {
  readonly prefix: Buffer;
  readonly readTs: bigint;
  /** Token of the job. In a secure cluster, the master's own certificate gives no access to the store. */
  readonly token: string | undefined;
}

/** Store operations that the master needs. The master repeats a call after a transient error and after a takeover. */
export interface JobStore {
  /** Returns the timestamp of a new snapshot. The snapshot contains all writes that were acknowledged before this call. */
  openSnapshot(): Promise<bigint>;
  /** Protects a snapshot against garbage collection until `release`. */
  hold(ts: bigint): { release(): void };
  /**
   * Divides rows into splits.
   * @param splitBytesFor returns the size of a split for an estimated size of the input
   * @throws {SynodError} `not-found` if there are no rows
   */
  split(rows: InputRows, splitBytesFor: (inputBytes: number) => number): Promise<SizedSplit[]>;
  /** Returns the beginnings of some values, for choosing range partitions. */
  sample(rows: InputRows): Promise<Buffer[]>;
  /** Allows the attempts of a job to write their results. @param confirm throws if another master has taken over */
  openOutput(id: JobId, job: AcceptedJob, confirm: () => Promise<void>): Promise<void>;
  /** Makes all further writes of a job's attempts fail. */
  closeOutput(id: JobId, job: AcceptedJob): Promise<void>;
}

/** Placeholder for a master that runs without a cluster. */
export const noStore: JobStore = {
  openSnapshot: refuse,
  hold: refuse,
  split: refuse,
  sample: refuse,
  openOutput: refuse,
  closeOutput: refuse,
};

function refuse(): never {
  throw new SynodError('failed-precondition', 'this master was started without --consensus, so there is no store');
}
