import { groupsOf, idOf, isSame, leavesOf, textOf } from './paths';

/**
 * Returns for each element the position of an exactly equal one in another array; undefined if there is none. Duplicates get different
 * positions, as long as the other array has enough of them.
 */
export function equalsOf(ours: readonly unknown[], theirs: readonly unknown[]): (number | undefined)[] {
  const candidates = groupsOf([...theirs.keys()].toReversed(), (at) => digestOf(theirs[at]));
  const taken = new Map<string, number>();
  return ours.map((element) => {
    const digest = digestOf(element);
    const free = candidates.get(digest) ?? [];
    const found = free.findLastIndex((at) => isSame(element, theirs[at]));
    const at = found < 0 ? taken.get(digest) : free.splice(found, 1)[0];
    if (at === undefined || !isSame(element, theirs[at])) return undefined;
    taken.set(digest, at);
    return at;
  });
}

/** Returns a text that equal values share. */
function digestOf(element: unknown): string {
  const leaves = leavesOf(element).map(([path, leaf]) => idOf(path) + textOf(leaf));
  return leaves.sort().join();
}
