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

/** Limits on the results that one record or key may write to the store. The limits leave half of a transaction for the rest of the batch. */
export const CALL_RESULTS_MAX = { pairs: 5_000, bytes: 4 * 2 ** 20 } as const;

/** Destination of the final pairs of one attempt: an output file, or the store. */
export interface ResultSink {
  /** Last checkpoint that an earlier attempt of the task saved. The new attempt continues after the checkpoint. */
  readonly resumed: Checkpoint | undefined;
  /** Format of the output file, or `store`. For the store, each `save` is one transaction, and the engine enforces `CALL_RESULTS_MAX`. */
  readonly format: Format | 'store';
  /** Returns the reason why the output cannot hold a pair, or undefined. The engine blames the record that emitted the pair. */
  refusal(key: Buffer, value: Buffer): string | undefined;
  /** Copies a pair. */
  add(key: Buffer, value: Buffer): void;
  /** True if the sink needs a call of `save`. The engine asks after every record or key. */
  readonly due: boolean;
  /** Writes the pairs since the last call and the checkpoint, atomically.  */
  save(checkpoint: Checkpoint): Promise<void>;
  /** Saves a last time, and waits until all pairs are durable. */
  finish(checkpoint: Checkpoint): Promise<void>;
  /** Releases the sink's resources after success or failure. Waits for any unfinished write, and never fails. */
  close(): Promise<void>;
}
