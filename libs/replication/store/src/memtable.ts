import { randomInt } from 'node:crypto';
import type { Change } from './change';
import { ChangeList } from './change-list';
import { SortedKeys } from './sorted-keys';

/** Approximate memory that a memtable needs for each change in addition to the key and the value, in bytes. */
const BYTES_PER_CHANGE = 64;
/** Initial number of slots in the hash index. Must be a power of two. */
const FIRST_SLOTS = 128;
/** Content of an unused slot. */
const EMPTY = -1;
const FNV_PRIME = 0x0100_0193;

/**
 * Memtable: recent changes that are not yet written to the storage engine.
 * Source: O'Neil et al., "The Log-Structured Merge-Tree", 1996, §2 (the C0 tree).
 *
 * Differs from the paper: the table is a list of changes with a hash index, and keys are sorted only when a range is read. This design
 * avoids keeping an object for each change.
 */
export class Memtable {
  private readonly changes = new ChangeList();
  /** Key hash of each change. Undefined for a change that a newer change to the same key has replaced. */
  private readonly hashes: (number | undefined)[] = [];
  /** Hash table with linear probing, at most half full. A used slot contains the index of a key's latest change. */
  private slots = new Int32Array(FIRST_SLOTS).fill(EMPTY);
  private keyCount = 0;
  /** Sorted keys of the first `sortedCount` changes in the memtable. */
  private sorted = new SortedKeys();
  private sortedCount = 0;
  private wasSearched = false;
  /** Approximate size of the memtable's data, in bytes. Counts only the latest change of each key. */
  bytes = 0;
  /** Change counter of the memtable. Cursors use it to notice changes. */
  version = 0;

  constructor(private readonly hashOf: (key: Uint8Array) => number) {}

  /** Number of changes, including those that newer ones have replaced. */
  get size(): number {
    return this.changes.length;
  }

  /** Approximate memory of the memtable, in bytes. Includes changes that were replaced or undone. */
  get memoryBytes(): number {
    return this.changes.blockBytes + this.size * BYTES_PER_CHANGE;
  }

  /** Returns the latest change of a key. */
  get(key: Uint8Array): Change | undefined {
    const index = this.slots[this.slotOf(key, this.hashOf(key))] as number;
    return index === EMPTY ? undefined : this.changes.at(index);
  }

  /**
   * Adds a change. Copies the key and the value.
   * @param value undefined to remove the key
   */
  set(key: Uint8Array, value: Uint8Array | undefined): void {
    this.makeLatest(this.changes.add(key, value), key);
    this.version += 1;
  }

  /** Undoes all changes except the first `count`. Rebuilds the hash index, because transactions rarely fail. */
  truncate(count: number): void {
    if (count === this.size) return;
    this.changes.length = count;
    this.slots.fill(EMPTY);
    this.hashes.length = this.keyCount = this.bytes = 0;
    for (let index = 0; index < count; index += 1) this.makeLatest(index, this.changes.at(index).key());
    this.version += 1;
    if (this.sortedCount <= count) return;
    this.sorted = new SortedKeys();
    this.sortedCount = 0;
  }

  /** Returns the latest change of each key, oldest first. */
  latestChanges(): Change[] {
    const latest: Change[] = [];
    for (let index = 0; index < this.size; index += 1) if (this.isLatest(index)) latest.push(this.changes.at(index));
    return latest;
  }

  /** Returns all keys in order, as strings with one character for each byte. The result is valid until the memtable changes. */
  sortedKeys(): SortedKeys {
    while (this.sortedCount < this.changes.length) {
      const index = this.sortedCount++;
      if (this.isLatest(index)) this.sorted.add(this.changes.at(index).keyText());
    }
    return this.sorted;
  }

  /**
   * Returns the first key ≥ `start`, as a string with one character for each byte. The first search uses a linear scan instead of sorting
   * the keys, because under heavy writes most memtables are searched only once.
   */
  firstKeyFrom(start: string): string | undefined {
    if (this.wasSearched) return this.sortedKeys().atOrAfter(start);
    this.wasSearched = true;
    const { changes } = this;
    const bound = Buffer.from(start, 'latin1');
    let first: Buffer | undefined;
    for (let index = 0; index < this.size; index += 1) {
      if (!this.isLatest(index) || (first !== undefined && changes.compareKey(index, first) > 0)) continue;
      if (changes.compareKey(index, bound) >= 0) first = changes.at(index).key();
    }
    return first?.toString('latin1');
  }

  private isLatest(index: number): boolean {
    return this.hashes[index] !== undefined;
  }

  /** Enters a change into the hash index, in place of any older change of the same key. */
  private makeLatest(index: number, key: Uint8Array): void {
    const { changes, hashes, slots } = this;
    const hash = this.hashOf(key);
    const slot = this.slotOf(key, hash);
    const replaced = slots[slot] as number;
    slots[slot] = index;
    hashes.push(hash);
    if (replaced === EMPTY) {
      this.bytes += changes.sizeOf(index) + BYTES_PER_CHANGE;
      if (2 * ++this.keyCount > slots.length) this.growSlots();
    } else {
      this.bytes += changes.sizeOf(index) - changes.sizeOf(replaced);
      hashes[replaced] = undefined;
    }
  }

  /** Returns the slot that contains a key, or the unused slot in which the key belongs. */
  private slotOf(key: Uint8Array, hash: number): number {
    const { changes, hashes, slots } = this;
    const mask = slots.length - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const index = slots[slot] as number;
      if (index === EMPTY || (hashes[index] === hash && changes.compareKey(index, key) === 0)) return slot;
    }
  }

  private growSlots(): void {
    const slots = new Int32Array(4 * this.slots.length).fill(EMPTY);
    const mask = slots.length - 1;
    this.hashes.forEach((hash, index) => {
      if (hash === undefined) return;
      let slot = hash & mask;
      while (slots[slot] !== EMPTY) slot = (slot + 1) & mask;
      slots[slot] = index;
    });
    this.slots = slots;
  }
}

/** Returns a hash function for keys (FNV-1a). Its seed is random, so that clients cannot predict which keys have the same hash. */
export function randomKeyHash(): (key: Uint8Array) => number {
  const seed = randomInt(2 ** 30);
  return (key) => {
    let hash = seed;
    for (let i = 0, { length } = key; i < length; i += 1) hash = Math.imul(hash ^ (key[i] as number), FNV_PRIME);
    // The low bits choose the slot, so they must depend on all bits of the seed and the key.
    return hash ^ (hash >>> 15);
  };
}
