// A hash table from keys to lists of values, with linear probing (Knuth, TAOCP vol. 3, §6.4, algorithm L).
import { equal, hashBytes, hashVector, loadPrefix } from './bytes';
import { allocateCopy, allocateZeroed, recycle } from './memory';

const SLOT_BYTES: u32 = 32;
const CACHE_LINE_BYTES: u32 = 64;
export const SHORT_KEY_BYTES_MAX: usize = 15;
const FREE: u8 = 0;
const LONG_KEY: u8 = 0xff;

/** Element of a key's list of values. A value is a byte string or a number. */
@unmanaged
export class Value {
  start: usize;
  size: usize;
  /** Number of times that the value occurs. 0 means that the key is new and has no value yet. */
  repeats: u32;
  next: Value | null;

  /** Numeric value. It occupies the same bytes as the fields `start` and `size`, as in a C union. */
  @inline get number(): f64 {
    return load<f64>(changetype<usize>(this));
  }

  @inline set number(number: f64) {
    store<f64>(changetype<usize>(this), number);
  }
}

/**
 * Slot of the hash table: 16 bytes for the key, followed by the key's first `Value`. For a long key, the 16 bytes hold its address, size
 * and hash. A short key is stored inline instead, so counting a short word takes one SIMD comparison and touches one cache line.
 */
@unmanaged
export class Slot {
  longStart: usize;
  longSize: usize;
  longHash: u32;

  /** Tag in the last of the slot's 16 key bytes: `FREE`, `LONG_KEY`, or the size of a short key plus one. */
  @inline get tag(): u8 {
    return load<u8>(changetype<usize>(this), 15);
  }

  @inline get vector(): v128 {
    return v128.load(changetype<usize>(this));
  }

  @inline set vector(vector: v128) {
    v128.store(changetype<usize>(this), vector);
  }

  @inline get isFree(): bool {
    return this.tag == FREE;
  }

  @inline get key(): usize {
    return this.tag == LONG_KEY ? this.longStart : changetype<usize>(this);
  }

  @inline get keySize(): usize {
    return this.tag == LONG_KEY ? this.longSize : usize(this.tag) - 1;
  }

  @inline get values(): Value {
    return changetype<Value>(changetype<usize>(this) + 16);
  }
}

let slots: usize = 0;
let multiplier: u32 = 1;
/** Number of slots, a power of two. */
export let slotCount: u32 = 0;
export let keyCount: u32 = 0;

export function createTable(seed: u32): void {
  multiplier = (seed * 0x9e3779b2) | 1;
  keyCount = 0;
  allocateSlots(16);
}

/** Returns a slot. The index wraps around at the end of the table. */
export function slotAt(index: u32): Slot {
  return changetype<Slot>(slots + (index & (slotCount - 1)) * SLOT_BYTES);
}

export function hashKey(key: usize, size: usize): u64 {
  return size > SHORT_KEY_BYTES_MAX ? hashBytes(key, size) : hashVector(0, shortKey(key, size));
}

/** Returns the address at which the lookup of a hash starts. */
export function firstSlot(hash: u32): usize {
  return slots + firstIndex(hash) * SLOT_BYTES;
}

/** Returns the list of a key's values, and inserts the key if it is new. The result is valid until the next call. */
export function valuesOf(key: usize, size: usize, hash: u32): Value {
  if (keyCount * 8 >= slotCount * 5) grow();
  if (size > SHORT_KEY_BYTES_MAX) return valuesOfLongKey(key, size, hash);
  const vector = shortKey(key, size);
  let index = firstIndex(hash);
  while (true) {
    const slot = slotAt(index++);
    if (!v128.any_true(v128.xor(slot.vector, vector))) return slot.values;
    if (!slot.isFree) continue;
    slot.vector = vector;
    keyCount++;
    return slot.values;
  }
}

function shortKey(key: usize, size: usize): v128 {
  return i8x16.replace_lane(loadPrefix(key, size), 15, i8(size + 1));
}

function valuesOfLongKey(key: usize, size: usize, hash: u32): Value {
  let index = firstIndex(hash);
  while (true) {
    const slot = slotAt(index++);
    if (slot.tag == LONG_KEY && slot.longHash == hash && equal(slot.longStart, slot.longSize, key, size))
      return slot.values;
    if (!slot.isFree) continue;
    slot.vector = i8x16.splat(LONG_KEY);
    slot.longStart = allocateCopy(key, size);
    slot.longSize = size;
    slot.longHash = hash;
    keyCount++;
    return slot.values;
  }
}

/**
 * Returns the slot index at which probing starts. The index comes from the high bits of the hash, so `grow` fills the new table
 * sequentially.
 */
function firstIndex(hash: u32): u32 {
  return u32((u64(hash * multiplier) * slotCount) >> 32);
}

function grow(): void {
  const old = slots;
  const oldBytes = slotCount * SLOT_BYTES;
  allocateSlots(2 * slotCount);
  for (let at = old; at < old + oldBytes; at += SLOT_BYTES) {
    const slot = changetype<Slot>(at);
    if (slot.isFree) continue;
    let index = firstIndex(slot.tag == LONG_KEY ? slot.longHash : u32(hashVector(0, slot.vector)));
    while (!slotAt(index).isFree) index++;
    slotAt(index).vector = slot.vector;
    copyValue(slotAt(index).values, slot.values);
  }
  recycle(old, oldBytes);
}

function allocateSlots(count: u32): void {
  slots = (allocateZeroed(count * SLOT_BYTES + CACHE_LINE_BYTES) + CACHE_LINE_BYTES - 1) & ~(CACHE_LINE_BYTES - 1);
  slotCount = count;
}

export function copyValue(target: Value, source: Value): void {
  v128.store(changetype<usize>(target), v128.load(changetype<usize>(source)));
}
