/** Result of comparing the digests that the replicas of a group computed at one log position. */
export type DigestVerdict<D> =
  | { readonly kind: 'equal' }
  /**
   * The digests differ, but one has a majority. Digests of copied state do not count in the vote. `odd` lists the digests that differ from
   * the majority.
   */
  | { readonly kind: 'outvoted'; readonly odd: readonly D[] }
  /** The replicas' digests differ and no digest has a majority, so the correct state is unknown. */
  | { readonly kind: 'no-majority' };

/**
 * Compares the state digests of a group's replicas.
 * Invariant `only-a-majority-condemns`: a digest counts as wrong only if a majority agrees on another digest.
 * Invariant `a-copy-is-no-witness`: a digest with `isCopy` has no vote, because state copied from another replica has that replica's
 * errors.
 * @param groupSize number of replicas, including replicas that sent no digest
 */
export function compareDigests<D extends { readonly hash: bigint; readonly isCopy?: boolean }>(
  digests: readonly D[],
  groupSize: number,
): DigestVerdict<D> {
  if (digests.every((digest) => digest.hash === digests[0]?.hash)) return { kind: 'equal' };
  const witnesses = digests.filter(({ isCopy }) => isCopy !== true);
  const silentCount = groupSize - digests.length;
  const votesFor = (digest: D): number => witnesses.filter((other) => other.hash === digest.hash).length;
  // A single witness is never enough. Its rows may have changed after the copies were made.
  const right = witnesses.find((digest) => votesFor(digest) > Math.max(1, (witnesses.length + silentCount) / 2));
  if (right === undefined) return { kind: 'no-majority' };
  return { kind: 'outvoted', odd: digests.filter((digest) => digest.hash !== right.hash) };
}
