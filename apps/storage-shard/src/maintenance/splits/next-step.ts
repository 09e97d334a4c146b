import type { Progress, SpanRow, Split } from '../../state/splits/span-row';

/** Parent of a split that has begun. */
export interface ParentView {
  readonly split: Split;
  readonly isDisputed: boolean;
  /** Whether a node of the child has a full disk. */
  readonly isChildFull: boolean;
}

/** Latest answer of the child. */
export interface ChildView {
  readonly row: SpanRow;
  /** Length of the parent's journal when the request was sent, if the request carried changed rows. */
  readonly changesAsOf?: number;
}

export type NextStep =
  | { readonly kind: 'ask-child' | 'confirm-leadership' | 'commit' | 'publish' | 'purge' }
  | { readonly kind: 'copy' | 'send-changes'; readonly from: Progress }
  | { readonly kind: 'wait'; readonly reason: string };

/**
 * Returns the next step of a split that has begun. `splitter.ts` has the outline.
 * @param child undefined until the child has answered
 */
export function nextStep({ split, isDisputed, isChildFull }: ParentView, child: ChildView | undefined): NextStep {
  if (split.phase === 'purging') return { kind: 'purge' };
  if (child === undefined) return { kind: 'ask-child' };
  const { row, changesAsOf = Infinity } = child;
  if (row.kind === 'owner') return { kind: 'publish' };
  if (isDisputed) return { kind: 'wait', reason: 'the replicas of the shard differ' };
  // After the commit, clients wait for the moving keys, so the last rows may use the disk's reserve.
  if (isChildFull && split.phase === 'copying') return { kind: 'wait', reason: 'a disk of the child is full' };
  // Only another leader can have sent newer rows.
  if (row.asOf > split.journalCount) return { kind: 'confirm-leadership' };
  if (row.nextRow !== undefined) return { kind: 'copy', from: row };
  // Under steady writes, the child never has the whole journal. It may lack the changes of one round trip.
  if (split.phase === 'copying' && row.journalCount >= changesAsOf) return { kind: 'commit' };
  return { kind: 'send-changes', from: row };
}
