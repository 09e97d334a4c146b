import type { Counters } from '@synod/mapreduce';
import type { OutputFormat } from '../settings/settings';
import type { BadRecord } from './failure';

/** Progress of a task, saved together with its results. A checkpoint is plain JSON, and only the engine interprets the fields. */
export interface Checkpoint {
  /** Point at which to resume: an input position for a map task, or the last finished key for a reduce task. */
  readonly cursor: string;
  readonly counters: Counters;
  readonly skipped: readonly BadRecord[];
  /** Results after the cursor that are written already. Present only while a large call is written in parts. */
  readonly ahead?: Ahead | undefined;
}

/** Number of some results, and the checksums of their keys and of their values. */
export interface Ahead {
  readonly count: number;
  readonly keysSum: number;
  readonly valuesSum: number;
}

/** Returns the checkpoint after the first `count` pairs of a save, so that a sink can commit those alone. */
export type Divide = (count: number) => Checkpoint;

/**
 * Limits up to which the results of one record or key enter the store in one transaction. Each limit is half of the store's limit per
 * transaction, so the transaction still has room for the results of other records.
 */
export const CALL_RESULTS_MAX = { pairs: 5_000, bytes: 4 * 2 ** 20 } as const;

/** Keys of the store that a task did not replace, because they changed after the job's snapshot. */
export interface LeftAlone {
  readonly count: number;
  /** First few keys. A key that is not UTF-8 has the form `hex:…`. */
  readonly keys: readonly string[];
}

/** Destination of the final pairs of one attempt: an output file, or the store. */
export interface ResultSink {
  /** Last checkpoint that an earlier attempt of the task saved. The new attempt continues after the checkpoint. */
  readonly resumed: Checkpoint | undefined;
  /** Keys that all attempts of the task have left alone so far. */
  readonly leftAlone?: LeftAlone | undefined;
  /** Format of the output file, or `store` if the results go to the store. */
  readonly format: OutputFormat | 'store';
  /** Number of pairs of one record or key that fit into a transaction, if it is below that of `CALL_RESULTS_MAX`. */
  readonly callPairsMax?: number | undefined;
  /**
   * Returns the reason why the output cannot store a pair, or undefined if it can. The engine reports a rejected pair as a failure of the
   * record that emitted it.
   */
  refusal(key: Buffer, value: Buffer): string | undefined;
  /** Adds a copy of a pair to the output. */
  add(key: Buffer, value: Buffer): void;
  /** True if it is time to call `save`. The engine checks this flag after every record or key. */
  readonly due: boolean;
  /** Atomically writes the checkpoint and all pairs added since the last call. A sink may keep both for a later write. */
  save(checkpoint: Checkpoint, divide?: Divide): Promise<void>;
  /** Performs the final save, and waits until all pairs are durable. */
  finish(checkpoint: Checkpoint, divide?: Divide): Promise<void>;
  /** Releases the sink's resources after success or failure. Waits for any unfinished write, and never fails. */
  close(): Promise<void>;
}

/** Sink whose saves are transactions of a limited size. The engine fills it through a `DividingSink`. */
export interface StoreSink extends ResultSink {
  /** True if the next save has no room for another pair. A full sink is also due. */
  readonly isFull: boolean;
  /** Returns the bytes that decide which key or record a pair replaces. */
  identityOf(key: Buffer, value: Buffer): Uint8Array;
}
