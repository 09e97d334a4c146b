/** Result of comparing the digests that the replicas of a group computed at one log position. */
export type DigestVerdict<D> =
  | { readonly kind: 'equal' }
  /** A majority of the replicas have the same digest. `odd` lists the digests that differ. */
  | { readonly kind: 'outvoted'; readonly odd: readonly D[] }
  /** The replicas' digests differ and no digest has a majority, so the correct state is unknown. */
  | { readonly kind: 'no-majority' };

/**
 * Compares the digests of a group's replicas. Invariant `only-a-majority-condemns`.
 * @param groupSize number of replicas, including replicas that sent no digest
 */
export function compareDigests<D extends { readonly hash: bigint }>(
  digests: readonly D[],
  groupSize: number,
): DigestVerdict<D> {
  const votesFor = ({ hash }: D): number => digests.filter((other) => other.hash === hash).length;
  if (digests.every((digest) => votesFor(digest) === digests.length)) return { kind: 'equal' };
  const right = digests.find((digest) => votesFor(digest) > groupSize / 2);
  if (right === undefined) return { kind: 'no-majority' };
  return { kind: 'outvoted', odd: digests.filter(({ hash }) => hash !== right.hash) };
}
