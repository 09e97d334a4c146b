import type { StoredValue } from '@synod/runtime';

// A record is the put or the removal of one key. Memtables, data blocks and indexes all consist of records, so a merge copies bytes and
// decodes nothing. A record is addressed by its buffer and its offset `at`.
//
//   key length (2 bytes) | value length + 1, or 0 for a removal (4 bytes) | key | value         numbers are little-endian

export const HEADER_BYTES = 6;
/** Offset that stands for no record. */
export const NONE = -1;
/** Largest size, in bytes, for which a plain loop copies faster than `Buffer.copy`. */
const LOOP_BYTES_MAX = 64;

/** Position in a sequence of records that is sorted by key, forwards or backwards. Each key occurs once. */
export interface Cursor {
  /** Buffer that holds the current record. The record's bytes never change, even after the cursor has moved on. */
  readonly bytes: Buffer;
  /** Offset of the current record; `NONE` at the end. */
  readonly at: number;
  next(): void;
  /** Returns the offset of the record `count` places further in ascending order; `NONE` if `bytes` ends before. */
  peek?(count: number): number;
}

/** Keys that a cursor visits: from `start` up to, but excluding, `end`. Without `end`, there is no upper limit. */
export interface Span {
  readonly start: Uint8Array;
  readonly end?: Uint8Array | undefined;
  readonly reverse?: boolean | undefined;
}

/** Keys from `start` up to, but excluding, `end`. */
export interface Bounds {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

/** Returns a copy of the bounds of a range, whose owner may reuse its buffers. */
export function boundsOf({ start, end }: Bounds): Bounds {
  return { start: Buffer.from(start), end: Buffer.from(end) };
}

export const ALL_KEYS: Span = { start: new Uint8Array(0) };

/**
 * Writes a record, and returns the offset behind it.
 * @param value undefined for a removal
 */
export function writeRecord(bytes: Buffer, at: number, key: Uint8Array, value: Uint8Array | undefined): number {
  const { length } = key;
  const field = value === undefined ? 0 : value.length + 1;
  bytes[at] = length;
  bytes[at + 1] = length >>> 8;
  for (let i = 0; i < 4; i++) bytes[at + 2 + i] = field >>> (8 * i);
  bytes.set(key, at + HEADER_BYTES);
  const keyEnd = at + HEADER_BYTES + length;
  if (value === undefined) return keyEnd;
  bytes.set(value, keyEnd);
  return keyEnd + field - 1;
}

export function keyLength(bytes: Buffer, at: number): number {
  return (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
}

/** Returns the offset of a record's value. */
export function valueStart(bytes: Buffer, at: number): number {
  return at + HEADER_BYTES + ((bytes[at] as number) | ((bytes[at + 1] as number) << 8));
}

/** Returns the offset behind a record. */
export function recordEnd(bytes: Buffer, at: number): number {
  const field = valueField(bytes, at);
  return valueStart(bytes, at) + (field === 0 ? 0 : field - 1);
}

export function isRemoval(bytes: Buffer, at: number): boolean {
  return valueField(bytes, at) === 0;
}

/** Returns a record's key. The result shares memory with `bytes`. */
export function keyView(bytes: Buffer, at: number): Buffer {
  return bytes.subarray(at + HEADER_BYTES, valueStart(bytes, at));
}

export function copyKey(bytes: Buffer, at: number): Buffer {
  return copyOf(bytes, at + HEADER_BYTES, valueStart(bytes, at));
}

export const NO_BYTES: Buffer = Buffer.alloc(0);

/** Returns a place for `locateValue`. */
export function noValue(): StoredValue {
  return { bytes: NO_BYTES, start: 0, end: 0 };
}

/** Points `into` at a record's value. Returns false for a removal. */
export function locateValue(bytes: Buffer, at: number, into: StoredValue): boolean {
  const field = valueField(bytes, at);
  if (field === 0) return false;
  into.bytes = bytes;
  into.start = valueStart(bytes, at);
  into.end = into.start + field - 1;
  return true;
}

/** Compares a record's key with `key`. The result is negative if the record sorts first, and 0 if the keys are equal. */
export function compareKey(bytes: Buffer, at: number, key: Uint8Array): number {
  const length = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
  for (let i = 0, from = at + HEADER_BYTES, common = Math.min(length, key.length); i < common; i++) {
    const difference = (bytes[from + i] as number) - (key[i] as number);
    if (difference !== 0) return difference;
  }
  return length - key.length;
}

/**
 * Compares the keys of two records, like `compareKey`.
 * @param shared number of leading bytes that are known to be equal
 */
export function compareRecords(a: Buffer, atA: number, b: Buffer, atB: number, shared = 0): number {
  const lengthA = (a[atA] as number) | ((a[atA + 1] as number) << 8);
  const lengthB = (b[atB] as number) | ((b[atB + 1] as number) << 8);
  for (let i = HEADER_BYTES + shared, end = HEADER_BYTES + Math.min(lengthA, lengthB); i < end; i++) {
    const difference = (a[atA + i] as number) - (b[atB + i] as number);
    if (difference !== 0) return difference;
  }
  return lengthA - lengthB;
}

/** Returns how many of the sorted records at `offsets` have a key below `key`. */
export function countBelow(bytes: Buffer, offsets: Int32Array, key: Uint8Array, count = offsets.length): number {
  let low = 0;
  // Keys have long common prefixes. Bytes that both bounds share with `key` are the same in all records between them, and are skipped.
  let sharedBelow = 0;
  let sharedAbove = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >> 1;
    const at = offsets[middle] as number;
    const length = keyLength(bytes, at);
    const from = at + HEADER_BYTES;
    const common = Math.min(length, key.length);
    let i = Math.min(sharedBelow, sharedAbove);
    while (i < common && bytes[from + i] === key[i]) i++;
    if (i < common ? (bytes[from + i] as number) < (key[i] as number) : length < key.length) {
      low = middle + 1;
      sharedBelow = i;
    } else {
      high = middle;
      sharedAbove = i;
    }
  }
  return low;
}

/** Offsets of the records that a search passes between two comparisons. */
const passedOffsets = new Int32Array(32);

/**
 * Returns the offset of a block's first record with a key at or above `key`; the size of the block if there is none. Compares keys in
 * growing steps, so a record near the start is found quickly.
 * @param from offset of the record at which the search begins
 */
export function seekInBlock(block: Buffer, key: Uint8Array, from = 0): number {
  const end = block.length;
  for (let at = from, step = 2; at < end; step = Math.min(4 * step, passedOffsets.length)) {
    let count = 0;
    for (; at < end && count < step; at = recordEnd(block, at)) passedOffsets[count++] = at;
    if (compareKey(block, passedOffsets[count - 1] as number, key) >= 0)
      return passedOffsets[countBelow(block, passedOffsets, key, count - 1)] as number;
  }
  return end;
}

/** Returns the offsets of the records that fill `bytes` from `start` to `end`. */
export function recordOffsets(bytes: Buffer, start: number, end: number): Int32Array {
  const offsets: number[] = [];
  for (let at = start; at < end; at = recordEnd(bytes, at)) offsets.push(at);
  return new Int32Array(offsets);
}

/**
 * Reports whether whole records fill `bytes` from `start` to `end`. All other functions here trust the lengths in a record.
 * @param valueBytes size that every value must have
 */
export function areRecords(bytes: Buffer, start: number, end: number, valueBytes?: number): boolean {
  let at = start;
  while (at + HEADER_BYTES <= end) {
    const field = valueField(bytes, at);
    if (field < 0 || (valueBytes !== undefined && field !== valueBytes + 1)) return false;
    at = valueStart(bytes, at) + (field === 0 ? 0 : field - 1);
  }
  return at === end;
}

function valueField(bytes: Buffer, at: number): number {
  const low = (bytes[at + 2] as number) | ((bytes[at + 3] as number) << 8);
  return low | ((bytes[at + 4] as number) << 16) | ((bytes[at + 5] as number) << 24);
}

export function copyOf(bytes: Buffer, start: number, end: number): Buffer {
  const copy = Buffer.allocUnsafe(end - start);
  copyBytes(bytes, start, end, copy, 0);
  return copy;
}

export function copyBytes(bytes: Buffer, start: number, end: number, target: Buffer, at: number): void {
  if (end - start > LOOP_BYTES_MAX) bytes.copy(target, at, start, end);
  else for (let i = 0; i < end - start; i++) target[at + i] = bytes[start + i] as number;
}
