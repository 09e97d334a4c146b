import type { NodeFolder, ShardMove } from '../store-records';

/** One membership change of a shard. A new replica always joins as a learner. */
export type MoveStep =
  | ({ readonly kind: 'add' } & NodeFolder)
  /** `replaces` is the voter that gives up its vote in the same step, if any. */
  | { readonly kind: 'promote'; readonly replicaId: number; readonly replaces: number | undefined }
  | { readonly kind: 'remove'; readonly replicaId: number };

/** Members of a shard, as recorded in the shard's log or in its leader's report. */
interface Configuration {
  readonly version: number;
  readonly members: readonly ({ readonly replicaId: number; readonly learner: boolean } & Partial<NodeFolder>)[];
}

/**
 * Returns the next step of a replica move: add a learner, promote the learner in place of the old voter, or remove the old replica. The step follows from the version
 * of the shard's configuration, so a new leader can resume the move. Any unrelated membership change cancels the move (invariant
 * `one-move-at-a-time`).
 * @returns undefined if the move is finished or does not match the configuration
 */
export function nextStep({ version, members }: Configuration, move: ShardMove | undefined): MoveStep | undefined {
  if (move === undefined) return undefined;
  const { add, remove } = move;
  const stepsDone = version - move.version;
  const leaving = members.find(({ replicaId }) => replicaId === remove);
  const removal = leaving && ({ kind: 'remove', replicaId: leaving.replicaId } as const);
  // A voter is a learner two versions after the step began, when the joint configuration has ended. Without a replacement, the demotion
  // alone takes one version. Old rows: below store version 4, the two versions were a promotion and a demotion.
  const removesAt = (step: number): boolean =>
    stepsDone === step || (stepsDone === step + 1 && leaving?.learner === true);
  if (add === undefined) return removesAt(0) ? removal : undefined;
  const added = members.find((member) => isSameFolder(member, add));
  if (added === undefined) return stepsDone === 0 ? { kind: 'add', ...add } : undefined;
  // Old rows: below store version 4, a leader may have removed a lost voter just before the promotion. The move then ends with the promotion.
  const replaces = stepsDone === 1 ? leaving?.replicaId : undefined;
  if (added.learner)
    return stepsDone === 1 || stepsDone === 2 ? { kind: 'promote', replicaId: added.replicaId, replaces } : undefined;
  return removesAt(2) ? removal : undefined;
}

export function isSameFolder(a: Partial<NodeFolder> | undefined, b: NodeFolder): boolean {
  return a?.nodeId === b.nodeId && a.incarnation === b.incarnation;
}
