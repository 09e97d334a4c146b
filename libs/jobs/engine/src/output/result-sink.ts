import type { Counters } from '@synod/mapreduce';
import type { Format } from '../api/job';
import type { BadRecord } from '../tasks/failure';

/** Progress of a task, saved together with its results. A checkpoint is plain JSON, and only the engine interprets the fields. */
export interface Checkpoint {
  /** Position in the input of a map task, or the last key of a reduce task. */
  readonly cursor: string;
  readonly counters: Counters;
  readonly skipped: readonly BadRecord[];
}

/**
 * Limits on the results that one record or key may write to the store. They are half of a transaction's limits, which leaves room for the
 * other results in the same batch.
 */
export const CALL_RESULTS_MAX = { pairs: 5_000, bytes: 4 * 2 ** 20 } as const;

/** Destination of the final pairs of one attempt: an output file, or the store. */
export interface ResultSink {
  /** Last checkpoint that an earlier attempt of the task saved. The new attempt continues after the checkpoint. */
  readonly resumed: Checkpoint | undefined;
  /** Format of the output file, or `store`. For the store, each `save` is one transaction, and the engine enforces `CALL_RESULTS_MAX`. */
  readonly format: Format | 'store';
  /**
   * Returns the reason why the output cannot store a pair, or undefined if it can. The engine reports a rejected pair as a failure of the
   * record that emitted it.
   */
  refusal(key: Buffer, value: Buffer): string | undefined;
  /** Adds a copy of a pair to the output. */
  add(key: Buffer, value: Buffer): void;
  /** True if it is time to call `save`. The engine checks this flag after every record or key. */
  readonly due: boolean;
  /** Atomically writes the checkpoint and all pairs added since the last call. */
  save(checkpoint: Checkpoint): Promise<void>;
  /** Performs the final save, and waits until all pairs are durable. */
  finish(checkpoint: Checkpoint): Promise<void>;
  /** Releases the sink's resources after success or failure. Waits for any unfinished write, and never fails. */
  close(): Promise<void>;
}
