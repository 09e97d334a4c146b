import type { ConditionalWrite, Mutation } from '@synod/messages';

const predecessors = new WeakMap<Mutation, Mutation>();

/** Returns a write that takes effect only directly after `previous`. Pass both to `mutate` in one turn. */
export function following(previous: ConditionalWrite, write: ConditionalWrite): ConditionalWrite {
  const successor = { ...write, follows: true } as const;
  predecessors.set(successor, previous);
  return successor;
}

export function isSuccessor(mutation: Mutation): boolean {
  return mutation.kind === 'conditional' && mutation.follows === true;
}

/**
 * Returns a batch without the successors that have lost their predecessor, such as at a deadline or at the end of a full batch. The shard
 * would take another mutation for it (invariant `chains-have-no-gap`).
 */
export function withoutOrphans(mutations: readonly Mutation[]): Mutation[] {
  const kept: Mutation[] = [];
  for (const mutation of mutations)
    if (!isSuccessor(mutation) || (kept.length > 0 && predecessors.get(mutation) === kept.at(-1))) kept.push(mutation);
  return kept;
}
