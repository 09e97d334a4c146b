import { type AttemptRank, compareRanks } from '../scheduler/attempt-id';

/**
 * Fence row: a row in the store that guards the output of one task (invariant `results-are-written-once`).
 * The task writes each batch of results in a transaction that also reads and updates this row.
 */
export interface FenceRow<Checkpoint> {
  /** Attempt that owns the task's output. No other attempt may write results. */
  readonly holder: AttemptRank;
  /** Total number of result batches written for the task, across all attempts. */
  readonly batches: number;
  /** Progress of the task after the last batch. A new attempt continues from this point. */
  readonly checkpoint?: Checkpoint | undefined;
}

/** Values that a transaction has read from the store. */
export interface Fence<Checkpoint> {
  /**
   * Whether the job's output is open for writing. The master closes it before reporting the job as finished (invariant
   * `no-write-after-the-end`).
   */
  readonly open: boolean;
  readonly row: FenceRow<Checkpoint> | undefined;
}

export type FenceVerdict<Checkpoint> =
  /** The caller's transaction must write the fence row `row`, together with its batch of results, if any. */
  | { readonly kind: 'write'; readonly row: FenceRow<Checkpoint> }
  /**
   * The batch is already committed: an earlier transaction wrote it, but the worker never learned the outcome. The attempt continues with
   * the next batch.
   */
  | { readonly kind: 'written'; readonly row: FenceRow<Checkpoint> }
  /** The job has ended, or a newer attempt has claimed the task. The attempt must stop. */
  | { readonly kind: 'refused' };

/** Decides whether an attempt may claim ownership of its task's output. A repeated claim by the current owner succeeds. */
export function claimFence<C>({ open, row }: Fence<C>, { epoch, counter }: AttemptRank): FenceVerdict<C> {
  const holder = { epoch, counter };
  if (!open || (row !== undefined && compareRanks(holder, row.holder) < 0)) return { kind: 'refused' };
  return { kind: 'write', row: { holder, batches: row?.batches ?? 0, checkpoint: row?.checkpoint } };
}

/**
 * Decides whether an attempt may write its next batch of results.
 * @param last fence row from the attempt's previous write
 * @param checkpoint progress of the task after the batch
 */
export function advanceFence<C>({ open, row }: Fence<C>, last: FenceRow<C>, checkpoint: C): FenceVerdict<C> {
  if (!open || row === undefined) return { kind: 'refused' };
  if (compareRanks(row.holder, last.holder) !== 0) return { kind: 'refused' };
  if (row.batches > last.batches) return { kind: 'written', row };
  return { kind: 'write', row: { holder: row.holder, batches: row.batches + 1, checkpoint } };
}
