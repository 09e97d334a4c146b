// Adds pairs to the table, and folds each new value into the earlier values of its key.
import { BlockReader } from './block';
import { equal, hashBytes, mix } from './bytes';
import { allocate, allocateCopy, allocateZeroed, input, resetMemory } from './memory';
import { copyValue, createTable, keyHash, Value, valuesOf } from './table';

/** Same order as `FOLDS` in `../src/table.ts`. */
export const enum Fold {
  List,
  Distinct,
  Count,
  Sum,
  Min,
  Max,
}

export let fold = Fold.List;
let reader = changetype<BlockReader>(0);
let pairs: u64 = 0;
/** Sum of the hashes of all added pairs. A sum does not depend on the order of the pairs. */
let digest: u64 = 0;

/** Value that `addKey` pairs with each key. All the keys share one copy. */
let shared: usize = 0;
let sharedSize: usize = 0;
let sharedHash: u64 = 0;

export function startTable(newFold: Fold, seed: u32): void {
  resetMemory();
  createTable(seed);
  fold = newFold;
  reader = BlockReader.create();
  pairs = digest = 0;
  shared = sharedSize = 0;
  sharedHash = hashBytes(0, 0);
}

export function foldsNumbers(): bool {
  return fold >= Fold.Sum;
}

/** Adds the block of pairs in `input`. */
export function addBlock(): void {
  let values = changetype<Value>(0);
  reader.open(input);
  while (reader.next()) {
    if (!reader.sameKey) values = valuesOf(reader.key, reader.keySize);
    if (foldsNumbers()) {
      record(mix(load<u64>(reader.value)), 1);
      foldNumber(values, load<f64>(reader.value));
    } else {
      const size: usize = fold == Fold.Count ? 0 : reader.valueSize;
      record(hashBytes(reader.value, size), reader.repeats);
      if (!repeatNewest(values, reader.value, size, reader.repeats)) {
        prepend(values, allocateCopy(reader.value, size), size, reader.repeats);
      }
    }
  }
}

/** Makes the bytes in `input` the value for `addKey`. */
export function useValue(): void {
  if (equal(shared, sharedSize, input.start, input.size)) return;
  shared = allocateCopy(input.start, input.size);
  sharedSize = input.size;
  sharedHash = hashBytes(shared, sharedSize);
}

export function addKey(key: usize, size: usize): void {
  const values = valuesOf(key, size);
  record(sharedHash, 1);
  if (!repeatNewest(values, shared, sharedSize, 1)) prepend(values, shared, sharedSize, 1);
}

export function addedPairs(): f64 {
  return f64(pairs);
}

export function addedDigest(): u64 {
  return digest;
}

function record(valueHash: u64, repeats: u32): void {
  pairs += repeats;
  digest += mix(keyHash + rotl<u64>(valueHash, 23)) * repeats;
}

/** Counts a value as a repeat of the key's newest value. Returns false if the values differ, or if the counter would overflow. */
function repeatNewest(values: Value, start: usize, size: usize, repeats: u32): bool {
  if (!equal(values.start, values.size, start, size) || values.repeats > u32.MAX_VALUE - repeats) return false;
  values.repeats += repeats;
  return true;
}

function prepend(values: Value, start: usize, size: usize, repeats: u32): void {
  if (values.repeats > 0) {
    const older = changetype<Value>(allocate(offsetof<Value>()));
    copyValue(older, values);
    values.next = older;
  }
  values.start = start;
  values.size = size;
  values.repeats = repeats;
}

function foldNumber(values: Value, number: f64): void {
  if (fold == Fold.Sum) addExactly(values, number);
  else if (values.repeats == 0) values.number = number;
  else values.number = fold == Fold.Min ? min(values.number, number) : max(values.number, number);
  values.repeats = 1;
}

/**
 * Adds a number to a list of terms without loss. The rounding error of each addition goes to the next term, so the exact total does not
 * depend on the order of the pairs. Safe integers need one term, and amounts of money need two or three.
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
