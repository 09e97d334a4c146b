import { groupsOf, idOf, leavesOf, textOf } from './paths';

interface Element {
  readonly at: number;
  /** Leaves, with their paths, that occur in the other array too. */
  readonly marks: readonly string[];
}

/** Number of pairs above which elements are not compared each with each. */
const COMPARISONS_MAX = 250_000;

/**
 * Returns for each element the position of its version in another array. Goes by content, because callers sort, add and remove elements.
 * Elements that agree in all comparable values come first, then those that are more like each other than like any other, and the rest in order.
 */
export function partnersOf(ours: readonly unknown[], theirs: readonly unknown[]): (number | undefined)[] {
  const partners = ours.map((): number | undefined => undefined);
  const [ourMarks, theirMarks] = [ours.map(marksOf), theirs.map(marksOf)];
  const [left, right] = [elementsOf(ourMarks, theirMarks), elementsOf(theirMarks, ourMarks)];
  const pair = (mine: readonly Element[], others: readonly Element[]): void => {
    for (const [at, element] of mine.entries()) {
      const other = others[at];
      if (other === undefined) return;
      partners[element.at] = other.at;
      left.delete(element);
      right.delete(other);
    }
  };
  const equals = groupsOf(right, signatureOf);
  for (const [signature, mine] of groupsOf(left, signatureOf))
    if (signature !== '') pair(mine, equals.get(signature) ?? []);
  if (left.size * right.size <= COMPARISONS_MAX) {
    for (const element of left) {
      const nearest = nearestTo(element, right);
      if (nearest !== undefined && nearestTo(nearest, left) === element) pair([element], [nearest]);
    }
  }
  if (left.size === right.size) pair([...left], [...right]);
  return partners;
}

function marksOf(element: unknown): string[] {
  return leavesOf(element).map(([path, leaf]) => idOf(path) + JSON.stringify(textOf(leaf)));
}

function elementsOf(ours: readonly string[][], theirs: readonly string[][]): Set<Element> {
  const comparable = new Set(theirs.flat());
  return new Set(ours.map((marks, at) => ({ at, marks: marks.filter((mark) => comparable.has(mark)).sort() })));
}

function signatureOf({ marks }: Element): string {
  return marks.join();
}

/** Returns the one element that shares the most values; undefined after a tie. */
function nearestTo(element: Element, others: Iterable<Element>): Element | undefined {
  const marks = new Set(element.marks);
  let nearest: Element | undefined;
  let most = 0;
  for (const other of others) {
    const count = other.marks.filter((mark) => marks.has(mark)).length;
    if (count >= most) nearest = count > most ? other : undefined;
    most = Math.max(most, count);
  }
  return nearest;
}
