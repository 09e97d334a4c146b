// Sorts byte strings by four bytes at a time, with a radix sort and a merge sort. Unlike a quicksort, both have no slow inputs.
import { compare, loadPrefix, sharedSize } from './bytes';
import { Region } from './memory';
import { prefetch, PREFETCH_COUNT } from './prefetch';

export const ITEM_BYTES: u32 = 16;
/** Largest number of items that are sorted by comparing whole strings. That many strings fit into the processor's cache. */
const FEW_ITEMS: u32 = 32;
/** Smallest number of items for which radix sort is faster than merge sort. */
const MANY_ITEMS: u32 = 256;
/** Maximum number of rounds in which tied items are ranked by further bytes. The last round compares whole strings. */
const ROUNDS_MAX: u32 = 12;

/** Tie-breaking rule for sort items whose ranks (short sort keys) are equal. */
const enum Ties {
  Keep,
  CompareStrings,
}

/** Sort item: a reference to a string. An item has the size of a SIMD vector, so one instruction can move it. */
@unmanaged
export class Item {
  /** Short sort key, which decides most comparisons without reading the string. */
  rank: u32;
  start: usize;
  size: usize;
  /** Caller-defined data that stays with the item while it is sorted. */
  payload: u32;
}

export function itemAt(address: usize): Item {
  return changetype<Item>(address);
}

export function setItem(address: usize, start: usize, size: usize, payload: u32): void {
  const item = itemAt(address);
  item.rank = 0;
  item.start = start;
  item.size = size;
  item.payload = payload;
}

export function sortByBytes(items: Region, scratch: Region): void {
  sortTied(items.start, items.start + items.size, scratch, 1);
}

/**
 * Sorts items whose ranks (short sort keys) are equal. Computes new ranks from later bytes, sorts by them, and repeats for any remaining
 * ties. Each round reads a string only once. Comparing the strings directly would cause cache misses in every pass of the merge sort.
 */
function sortTied(start: usize, end: usize, scratch: Region, round: u32): void {
  if (isSorted(start, end)) return;
  const isLast = round == ROUNDS_MAX || end - start <= FEW_ITEMS * ITEM_BYTES;
  rankByPrefix(start, end);
  if (!isLast && end - start >= MANY_ITEMS * ITEM_BYTES) {
    radixSort(start, end - start, scratch);
  } else {
    scratch.assign(start, end - start);
    mergeSort(scratch.start, start, end - start, isLast ? Ties.CompareStrings : Ties.Keep);
  }
  if (isLast) return;
  for (let tieEnd = start, prefetched = start; start < end; start = tieEnd) {
    if (start >= prefetched) prefetched = prefetchTies(start, end);
    while (tieEnd < end && itemAt(tieEnd).rank == itemAt(start).rank) tieEnd += ITEM_BYTES;
    if (tieEnd - start > ITEM_BYTES) sortTied(start, tieEnd, scratch, round + 1);
  }
}

/** Prefetches the strings that the next batch of sort items will need for tie-breaking. Returns the end address of the batch. */
function prefetchTies(start: usize, end: usize): usize {
  end = min(end, start + PREFETCH_COUNT * ITEM_BYTES);
  for (let at = start + ITEM_BYTES; at < end; at += ITEM_BYTES) {
    const previous = itemAt(at - ITEM_BYTES);
    // Reading address 0 is cheaper than a mispredicted branch.
    const tied = usize(previous.rank == itemAt(at).rank);
    prefetch(previous.start * tied);
    prefetch(itemAt(at).start * tied);
  }
  return end;
}

/**
 * Returns the number of partition boundaries that are less than or equal to a key. The boundaries must be sorted, and each must have its
 * rank (short sort key) set by `rankFrom` at offset 0.
 */
export function countUpTo(key: Item, boundaries: Region): u32 {
  rankFrom(key, 0);
  let low: u32 = 0;
  for (let choices = u32(boundaries.size / ITEM_BYTES) + 1; choices > 1; choices -= choices / 2) {
    const boundary = itemAt(boundaries.start + (low + choices / 2 - 1) * ITEM_BYTES);
    low += (choices / 2) * u32(!precedes(key, boundary, Ties.CompareStrings));
  }
  return low;
}

/** Sorts items by rank alone, with a counting sort. All ranks must be below `rankCount`. */
export function sortByRank(items: Region, scratch: Region, rankCount: u32): void {
  const copy = scratch.renew(items.size + 4 * rankCount);
  memory.copy(copy, items.start, items.size);
  distribute(copy, items.start, items.size, copy + items.size, rankCount, u32.MAX_VALUE);
}

/** Sorts `size` bytes of items by rank, from the lowest byte of the rank to the highest (Knuth, TAOCP vol. 3, §5.2.5). */
function radixSort(start: usize, size: usize, scratch: Region): void {
  const copy = scratch.renew(size + 4 * 256);
  distribute(start, copy, size, copy + size, 256, 0x000000ff);
  distribute(copy, start, size, copy + size, 256, 0x0000ff00);
  distribute(start, copy, size, copy + size, 256, 0x00ff0000);
  distribute(copy, start, size, copy + size, 256, 0xff000000);
}

/**
 * Runs one stable pass of a radix sort: copies `size` bytes of items, ordered by one digit of their ranks.
 * @param places space for one address for each of the `digitCount` possible digits
 * @param mask bits of the rank that form the digit
 */
function distribute(source: usize, target: usize, size: usize, places: usize, digitCount: u32, mask: u32): void {
  const shift = ctz(mask);
  memory.fill(places, 0, 4 * digitCount);
  for (let at = source; at < source + size; at += ITEM_BYTES) takePlace(places, (itemAt(at).rank & mask) >> shift);
  for (let place = places; place < places + 4 * digitCount; place += 4) {
    const taken = load<usize>(place);
    store<usize>(place, target);
    target += taken;
  }
  for (let at = source; at < source + size; at += ITEM_BYTES) {
    v128.store(takePlace(places, (itemAt(at).rank & mask) >> shift), v128.load(at));
  }
}

/** Returns the next free address in a digit's radix-sort bucket, and advances the bucket by one item. */
function takePlace(places: usize, digit: u32): usize {
  const place = load<usize>(places + 4 * digit);
  store<usize>(places + 4 * digit, place + ITEM_BYTES);
  return place;
}

function isSorted(start: usize, end: usize): bool {
  for (let at = start + ITEM_BYTES; at < end; at += ITEM_BYTES) {
    if (precedes(itemAt(at), itemAt(at - ITEM_BYTES), Ties.CompareStrings)) return false;
  }
  return true;
}

/**
 * Sets each string's rank (short sort key) from four of its bytes. Skips the prefix that all the strings share, such as a date or a folder
 * name.
 */
function rankByPrefix(start: usize, end: usize): void {
  let skipped = itemAt(start).size;
  for (let at = start; at < end && skipped > 0; at += ITEM_BYTES) {
    skipped = sharedSize(itemAt(start).start, itemAt(at).start, min(skipped, itemAt(at).size));
  }
  for (let at = start; at < end; at += ITEM_BYTES) rankFrom(itemAt(at), skipped);
}

/** Sets a string's rank (short sort key) from the four bytes at `offset`. */
export function rankFrom(item: Item, offset: usize): void {
  item.rank = bswap<u32>(i32x4.extract_lane(loadPrefix(item.start + offset, item.size - offset), 0));
}

function precedes(a: Item, b: Item, ties: Ties): bool {
  return ties == Ties.Keep || a.rank != b.rank ? a.rank < b.rank : compare(a.start, a.size, b.start, b.size) < 0;
}

/** Merge-sorts `size` bytes of items in `target`. On entry, `source` must contain a copy of the same items. */
function mergeSort(source: usize, target: usize, size: usize, ties: Ties): void {
  const half = (size / 2) & ~(ITEM_BYTES - 1);
  if (half > ITEM_BYTES) mergeSort(target, source, half, ties);
  if (size - half > ITEM_BYTES) mergeSort(target + half, source + half, size - half, ties);
  const middle = source + half;
  const end = source + size;
  let left = source;
  let right = middle;
  for (; left < middle && right < end; target += ITEM_BYTES) {
    // Arithmetic replaces a branch that the processor would mispredict half of the time.
    const fromRight = u32(precedes(itemAt(right), itemAt(left), ties));
    v128.store(target, v128.load(left + (right - left) * fromRight));
    right += ITEM_BYTES * fromRight;
    left += ITEM_BYTES * (1 - fromRight);
  }
  for (; left < middle; left += ITEM_BYTES, target += ITEM_BYTES) v128.store(target, v128.load(left));
  for (; right < end; right += ITEM_BYTES, target += ITEM_BYTES) v128.store(target, v128.load(right));
}
