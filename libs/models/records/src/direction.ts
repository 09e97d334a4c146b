// An index and a position hold each element in the direction of its field. The first byte tells how, so reading needs no definition.
import { pointAt, type Range } from './conditions/ranges';
import { elementEnd, HIGHEST, inverted, isInverted, NULL, type Packed } from './tuple';

export interface Direction {
  readonly isDescending?: boolean | undefined;
  /** Whether null counts as the highest value, and not as the lowest. */
  readonly nullsHigh?: boolean | undefined;
}

const HIGH_NULL: Packed = '~';

/** Returns the bytes by which an element sorts in a direction. */
export function directed(element: Packed, { isDescending, nullsHigh }: Direction): Packed {
  const ranked = nullsHigh === true && element === NULL ? HIGH_NULL : element;
  return isDescending === true ? inverted(ranked) : ranked;
}

/** Undoes `directed`. */
export function undirected(element: Packed): Packed {
  const ranked = isInverted(element, 0) ? inverted(element) : element;
  return ranked === HIGH_NULL ? NULL : ranked;
}

/** Returns the ranges in which the values of a range lie in a direction, in any order. */
export function directedRanges(range: Range, direction: Direction): Range[] {
  if (range.isPoint) return [pointAt(directed(range.start, direction))];
  let { start, end } = range;
  const ranges: Range[] = [];
  if (direction.nullsHigh === true) {
    if (start === NULL) {
      ranges.push({ ...pointAt(directed(NULL, direction)), isPoint: false });
      start += HIGHEST;
    }
    if (end === HIGHEST) end = HIGH_NULL;
  }
  if (direction.isDescending === true) [start, end] = [invertedBound(end), invertedBound(start)];
  return [...ranges, { start, end, isPoint: false }];
}

/** Returns the bound that divides the inverted elements as `bound` divides the plain ones. */
function invertedBound(bound: Packed): Packed {
  const end = elementEnd(bound, 0);
  if (end < bound.length) return inverted(bound.slice(0, end));
  // The bound lies before all elements that begin with it, so the result lies after all that begin with its inverse.
  let last = bound.length - 1;
  while (bound[last] === '\0') last--;
  return inverted(bound.slice(0, last) + String.fromCharCode(bound.charCodeAt(last) - 1));
}
