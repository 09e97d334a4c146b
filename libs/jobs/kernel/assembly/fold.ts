// Adds pairs to the table, and folds each new value into the earlier values of its key.
import { BlockReader } from './block';
import { equal, hashBytes, mix } from './bytes';
import { allocate, allocateCopy, allocateZeroed, input, Region, resetMemory } from './memory';
import { prefetch, PREFETCH_COUNT } from './prefetch';
import { ITEM_BYTES, setItem } from './sort';
import { copyValue, createTable, firstSlot, hashKey, SHORT_KEY_BYTES_MAX, Value, valuesOf } from './table';

/** Ways to combine the values of a key. The order must match `FOLDS` in `../src/table.ts`. */
export const enum Fold {
  List,
  Distinct,
  Count,
  Sort,
  Sum,
  Min,
  Max,
}

/** Pair that is queued for insertion into the hash table. The slots of all queued pairs are prefetched together, to overlap cache misses. */
@unmanaged
class QueuedPair {
  /** Address to prefetch. Computed in advance to keep the prefetch loop short, so that more cache misses overlap. */
  slot: usize;
  keyHash: u32;
  key: usize;
  keySize: usize;
  value: usize;
  valueSize: usize;
  repeats: u32;
}

/** Must match `NO_REMAINDER` in `../src/block.ts`. */
const NO_REMAINDER: u32 = 0x80000000;
/** Stands in the place of a remainder if a value is no bigint. No bigint has such a remainder. */
const NO_BIGINT: u32 = 1;
const QUEUED_BYTES = u32(offsetof<QueuedPair>());
const queue = memory.data(PREFETCH_COUNT * QUEUED_BYTES, 16);
let queueEnd = queue;

export let fold = Fold.List;
let reader = changetype<BlockReader>(0);
let pairs: u64 = 0;
/** Sum of the hashes of all added pairs. A sum does not depend on the order of the pairs. */
let digest: u64 = 0;

/** Value that `addKey` pairs with each key. All the keys share one copy. */
let shared: usize = 0;
let sharedSize: usize = 0;
let sharedHash: u64 = 0;

/** Sort items for the keys that bypass the hash table. The payload of each item points to the shared value list `once`. */
export let looseKeys = changetype<Region>(0);
/** Value list with a single empty value. All keys that bypass the hash table share this list. */
const once = changetype<Value>(memory.data(offsetof<Value>()));

export function startTable(newFold: Fold, seed: u32): void {
  resetMemory();
  createTable(seed);
  fold = newFold;
  reader = BlockReader.create();
  looseKeys = Region.create();
  once.repeats = 1;
  queueEnd = queue;
  pairs = digest = 0;
  shared = sharedSize = 0;
  sharedHash = hashBytes(0, 0);
}

export function foldsNumbers(): bool {
  return fold >= Fold.Sum;
}

/** Adds all pairs of the block in the `input` buffer to the hash table. */
export function addBlock(): void {
  let keyHash: u64 = 0;
  reader.open(input);
  while (reader.next()) {
    if (!reader.sameKey) keyHash = hashKey(reader.key, reader.keySize);
    const valueSize: usize = fold == Fold.Count || fold == Fold.Sort ? 0 : reader.valueSize;
    record(keyHash, hashBytes(reader.value, valueSize), reader.repeats);
    if (bypassesTable(reader.keySize) && reader.repeats == 1) addLoose(reader.key, reader.keySize);
    else enqueue(keyHash, reader.key, reader.keySize, reader.value, valueSize, reader.repeats);
  }
  foldQueue();
}

/** Copies the `input` buffer as the value that later calls of `addKey` pair with their keys. */
export function useValue(): void {
  if (equal(shared, sharedSize, input.start, input.size)) return;
  shared = allocateCopy(input.start, input.size);
  sharedSize = input.size;
  sharedHash = hashBytes(shared, sharedSize);
}

/** Queues a key for the hash table, paired with the value set by `useValue`. The caller must call `foldQueue` after the last key. */
export function addKey(key: usize, size: usize): void {
  const keyHash = hashKey(key, size);
  record(keyHash, sharedHash, 1);
  enqueue(keyHash, key, size, shared, sharedSize, 1);
}

/** Adds a line of text as a key with an empty value. The caller must call `foldQueue` after the last line. */
export function addLine(line: usize, size: usize): void {
  if (!bypassesTable(size)) return addKey(line, size);
  record(hashKey(line, size), sharedHash, 1);
  addLoose(line, size);
}

export function foldQueue(): void {
  const end = queueEnd;
  queueEnd = queue;
  for (let at = queue; at < end; at += QUEUED_BYTES) prefetch(changetype<QueuedPair>(at).slot);
  for (let at = queue; at < end; at += QUEUED_BYTES) {
    const pair = changetype<QueuedPair>(at);
    const values = valuesOf(pair.key, pair.keySize, pair.keyHash);
    if (foldsNumbers()) foldNumber(values, load<f64>(pair.value), remainderOf(pair));
    else if (repeatsNewest(values, pair)) values.repeats += pair.repeats;
    else prepend(values, pair);
  }
}

export function addedPairs(): f64 {
  return f64(pairs);
}

export function addedDigest(): u64 {
  return digest;
}

/**
 * Reports whether a key bypasses the hash table. Long keys do so in a sort job: they seldom repeat, so a lookup would rarely find a
 * duplicate and would still cost a cache miss.
 */
function bypassesTable(keySize: usize): bool {
  return fold == Fold.Sort && keySize > SHORT_KEY_BYTES_MAX;
}

function addLoose(key: usize, size: usize): void {
  setItem(looseKeys.extend(ITEM_BYTES), allocateCopy(key, size), size, changetype<u32>(once));
}

function enqueue(keyHash: u64, key: usize, keySize: usize, value: usize, valueSize: usize, repeats: u32): void {
  const pair = changetype<QueuedPair>(queueEnd);
  pair.slot = firstSlot(u32(keyHash));
  pair.keyHash = u32(keyHash);
  pair.key = key;
  pair.keySize = keySize;
  pair.value = value;
  pair.valueSize = valueSize;
  pair.repeats = repeats;
  queueEnd += QUEUED_BYTES;
  if (queueEnd == queue + PREFETCH_COUNT * QUEUED_BYTES) foldQueue();
}

function record(keyHash: u64, valueHash: u64, repeats: u32): void {
  pairs += repeats;
  digest += mix(keyHash + rotl<u64>(valueHash, 23)) * repeats;
}

/**
 * Reports whether a pair can be merged into the newest entry of its key's value list. The two values must be equal, and the sum of their
 * repeat counts must not overflow.
 */
function repeatsNewest(values: Value, pair: QueuedPair): bool {
  return equal(values.start, values.size, pair.value, pair.valueSize) && values.repeats <= u32.MAX_VALUE - pair.repeats;
}

function prepend(values: Value, pair: QueuedPair): void {
  if (values.repeats > 0) {
    const older = changetype<Value>(allocate(offsetof<Value>()));
    copyValue(older, values);
    values.next = older;
  }
  values.start = pair.value == shared ? shared : allocateCopy(pair.value, pair.valueSize);
  values.size = pair.valueSize;
  values.repeats = pair.repeats;
}

/** Returns the amount by which a bigint exceeds its float, plus `NO_REMAINDER`. Returns `NO_BIGINT` for a number. */
function remainderOf(pair: QueuedPair): u32 {
  return pair.valueSize > sizeof<f64>() ? load<u32>(pair.value, sizeof<f64>()) : NO_BIGINT;
}

/** A value keeps its remainder in `repeats`, directly after the float, as a block does. That of a sum only tells whether it is a bigint. */
function foldNumber(values: Value, number: f64, remainder: u32): void {
  if (fold == Fold.Sum) {
    addExactly(values, number);
    if (exact(remainder) != NO_REMAINDER) addExactly(values, f64(remainder) - f64(NO_REMAINDER));
    values.repeats = remainder == NO_BIGINT ? max(values.repeats, NO_BIGINT) : NO_REMAINDER;
  } else if (values.repeats != 0 && number == values.number) {
    // Equal floats can still differ in the sign of a zero.
    values.number = fold == Fold.Min ? min(values.number, number) : max(values.number, number);
    // A bigint wins over an equal number, whatever their order.
    if (exact(remainder) == exact(values.repeats)) values.repeats = max(values.repeats, remainder);
    else if (exact(remainder) < exact(values.repeats) == (fold == Fold.Min)) values.repeats = remainder;
  } else if (values.repeats == 0 || (fold == Fold.Min ? number < values.number : number > values.number)) {
    values.number = number;
    values.repeats = remainder;
  }
}

/** Returns a remainder in the form in which those of numbers and bigints can be compared. */
function exact(remainder: u32): u32 {
  return remainder == NO_BIGINT ? NO_REMAINDER : remainder;
}

/** Returns the size of a folded number in a block. */
export function numberSize(value: Value): usize {
  return value.repeats > NO_BIGINT ? sizeof<f64>() + sizeof<u32>() : sizeof<f64>();
}

/**
 * Adds a number to a sum without losing precision. The sum is a list of floating-point terms, and the rounding error of each addition is
 * carried to the next term. The total is exact, so it does not depend on the order of the additions. A sum of safe integers needs one term,
 * and a sum of money amounts needs two or three.
 * Source: Knuth, TAOCP vol. 2, §4.2.2, theorem B ("two-sum").
 */
function addExactly(term: Value, number: f64): void {
  while (true) {
    const sum = term.number + number;
    const absorbed = sum - term.number;
    number = term.number - (sum - absorbed) + (number - absorbed);
    term.number = sum;
    if (number == 0 || !isFinite(sum)) return;
    if (term.next == null) term.next = changetype<Value>(allocateZeroed(offsetof<Value>()));
    term = changetype<Value>(term.next);
  }
}
