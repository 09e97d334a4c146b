// Sorts byte strings by four bytes at a time, with a merge sort. Unlike a quicksort, a merge sort has no slow inputs.
import { compare, loadPrefix, sharedSize } from './bytes';
import { Region } from './memory';

export const ITEM_BYTES: u32 = 16;
/** Number of items whose strings stay in the cache while they are compared. */
const FEW_ITEMS: u32 = 32;
/** Limit on the rounds of ranking. The last round compares whole strings. */
const ROUNDS_MAX: u32 = 12;

/** Treatment of items with equal ranks. */
const enum Ties {
  Keep,
  CompareStrings,
}

/** Reference to a string. An item is as large as a vector, so one instruction moves it. */
@unmanaged
export class Item {
  /** Number that decides most comparisons without a look at the string. */
  rank: u32;
  start: usize;
  size: usize;
  /** Data of the caller. */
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
 * Sorts items with equal ranks: gives them new ranks, sorts by rank, and repeats both steps for each new tie. A round reads each string
 * once, whereas comparing strings would miss the cache in every pass of the merge sort.
 */
function sortTied(start: usize, end: usize, scratch: Region, round: u32): void {
  if (isSorted(start, end)) return;
  const isLast = round == ROUNDS_MAX || end - start <= FEW_ITEMS * ITEM_BYTES;
  rankByPrefix(start, end);
  scratch.assign(start, end - start);
  mergeSort(scratch.start, start, end - start, isLast ? Ties.CompareStrings : Ties.Keep);
  if (isLast) return;
  for (let tieEnd = start; start < end; start = tieEnd) {
    while (tieEnd < end && itemAt(tieEnd).rank == itemAt(start).rank) tieEnd += ITEM_BYTES;
    sortTied(start, tieEnd, scratch, round + 1);
  }
}

/** Sorts items by rank alone, with a counting sort. All ranks must be below `rankCount`. */
export function sortByRank(items: Region, scratch: Region, rankCount: u32): void {
  const copy = scratch.renew(items.size + 4 * rankCount);
  const places = copy + items.size;
  memory.copy(copy, items.start, items.size);
  memory.fill(places, 0, 4 * rankCount);
  for (let at = copy; at < places; at += ITEM_BYTES) takePlace(places, itemAt(at).rank);
  let first = items.start;
  for (let place = places; place < places + 4 * rankCount; place += 4) {
    const size = load<usize>(place);
    store<usize>(place, first);
    first += size;
  }
  for (let at = copy; at < places; at += ITEM_BYTES) v128.store(takePlace(places, itemAt(at).rank), v128.load(at));
}

/** Returns the next place for an item of a rank, and moves the place forward by one item. */
function takePlace(places: usize, rank: u32): usize {
  const place = load<usize>(places + 4 * rank);
  store<usize>(places + 4 * rank, place + ITEM_BYTES);
  return place;
}

function isSorted(start: usize, end: usize): bool {
  for (let at = start + ITEM_BYTES; at < end; at += ITEM_BYTES) {
    if (precedes(itemAt(at), itemAt(at - ITEM_BYTES), Ties.CompareStrings)) return false;
  }
  return true;
}

/** Ranks each string by four bytes. Skips the prefix that all strings share, such as a date or a folder. */
function rankByPrefix(start: usize, end: usize): void {
  let skipped = itemAt(start).size;
  for (let at = start; at < end && skipped > 0; at += ITEM_BYTES) {
    skipped = sharedSize(itemAt(start).start, itemAt(at).start, min(skipped, itemAt(at).size));
  }
  for (let at = start; at < end; at += ITEM_BYTES) {
    const item = itemAt(at);
    item.rank = bswap<u32>(i32x4.extract_lane(loadPrefix(item.start + skipped, item.size - skipped), 0));
  }
}

function precedes(a: Item, b: Item, ties: Ties): bool {
  return ties == Ties.Keep || a.rank != b.rank ? a.rank < b.rank : compare(a.start, a.size, b.start, b.size) < 0;
}

/** Sorts `size` bytes of items in `target`. At the call, `source` must contain the same items. */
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
