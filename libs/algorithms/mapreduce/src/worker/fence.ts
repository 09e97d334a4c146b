import { type AttemptRank, compareRanks } from '../scheduler/attempt-id';

/**
 * Fence row: a row in the store that guards the output of one task (invariant `results-are-written-once`).
 * Each transaction of the task reads this row, and updates it atomically with a batch of results.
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
  /** Whether the job may write. The master closes the output before it reports the job's end (invariant `no-write-after-the-end`). */
  readonly open: boolean;
  readonly row: FenceRow<Checkpoint> | undefined;
}

export type FenceVerdict<Checkpoint> =
  /** The transaction must write `row`, and its batch if it has one. */
  | { readonly kind: 'write'; readonly row: FenceRow<Checkpoint> }
  /**
   * The batch is already committed: an earlier transaction succeeded, although its outcome was unknown. The attempt continues with the next
   * batch.
   */
  | { readonly kind: 'written'; readonly row: FenceRow<Checkpoint> }
  /** The job has ended, or a newer attempt has claimed the task. The attempt must stop. */
  | { readonly kind: 'refused' };

/** Decides whether an attempt may take over the output of its task. An attempt may repeat its claim. */
export function claimFence<C>({ open, row }: Fence<C>, { epoch, counter }: AttemptRank): FenceVerdict<C> {
  const holder = { epoch, counter };
  if (!open || (row !== undefined && compareRanks(holder, row.holder) < 0)) return { kind: 'refused' };
  return { kind: 'write', row: { holder, batches: row?.batches ?? 0, checkpoint: row?.checkpoint } };
}

/**
 * Decides whether an attempt may write its next batch.
 * @param last fence row that the attempt wrote last
 * @param checkpoint progress of the task after the batch
 */
export function advanceFence<C>({ open, row }: Fence<C>, last: FenceRow<C>, checkpoint: C): FenceVerdict<C> {
  if (!open || row === undefined) return { kind: 'refused' };
  if (compareRanks(row.holder, last.holder) !== 0) return { kind: 'refused' };
  if (row.batches > last.batches) return { kind: 'written', row };
  return { kind: 'write', row: { holder: row.holder, batches: row.batches + 1, checkpoint } };
}
