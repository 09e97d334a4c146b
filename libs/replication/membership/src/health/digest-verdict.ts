/** Result of comparing the digests that the replicas of a group computed at one log position. */
export type DigestVerdict<D> =
  | { readonly kind: 'equal' }
  /** A majority of the group agrees, and the `odd` digests differ from the majority's. */
  | { readonly kind: 'outvoted'; readonly odd: readonly D[] }
  /** The digests differ, and none has a majority. Nobody can tell which state is right. */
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
