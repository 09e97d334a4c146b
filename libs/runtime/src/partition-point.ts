/**
 * Returns the first index below `count` for which `isBefore` is false, or `count` if there is none. This is a binary search, so `isBefore`
 * must be true up to some index, and false from there on.
 */
export function partitionPoint(count: number, isBefore: (index: number) => boolean): number {
  let low = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
