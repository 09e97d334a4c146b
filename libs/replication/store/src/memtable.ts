import { randomInt } from 'node:crypto';
import { Change } from './change';
import { SortedKeys } from './sorted-keys';

/** Size of the buffers into which a memtable copies keys and values, in bytes. A larger change gets a buffer of its own. */
const BLOCK_BYTES = 32 * 1024;
const NO_BLOCK = Buffer.alloc(0);
const FNV_PRIME = 0x0100_0193;

/**
 * Memtable: recent changes that are not yet written to the storage engine.
 * Source: O'Neil et al., "The Log-Structured Merge-Tree", 1996, §2 (the C0 tree).
 *
 * Differs from the paper: the table is a list of changes with a hash index, and keys are sorted only when a range is read. This design
 * avoids allocating a string or a buffer for each change.
 */
export class Memtable {
  /** All changes, oldest first. */
  private readonly changes: Change[] = [];
  private readonly newestByHash = new Map<number, Change>();
  /** Keys of the first `sortedCount` changes. */
  private sorted = new SortedKeys();
  private sortedCount = 0;
  /** Buffer that receives the next change. */
  private block = NO_BLOCK;
  private blockUsedBytes = 0;
  /** Approximate size of the memtable's data, in bytes. Counts only the latest change of each key. */
  bytes = 0;
  /** Approximate memory of the memtable, in bytes. Includes changes that were replaced or undone. */
  memoryBytes = 0;
  /** Change counter of the memtable. Cursors use it to notice changes. */
  version = 0;

  constructor(private readonly hashOf: (key: Uint8Array) => number) {}

  /** Number of changes, including those that newer ones have replaced. */
  get size(): number {
    return this.changes.length;
  }

  /** Returns the latest change of a key. */
  get(key: Uint8Array): Change | undefined {
    return find(key, this.newestByHash.get(this.hashOf(key)));
  }

  /**
   * Adds a change. Copies the key and the value.
   * @param value undefined to remove the key
   */
  set(key: Uint8Array, value: Uint8Array | undefined): void {
    const keyBytes = key.length;
    const size = keyBytes + (value?.length ?? 0);
    const keyStart = this.reserve(size);
    const valueStart = keyStart + keyBytes;
    const { block } = this;
    const isRemoval = value === undefined;
    block.set(key, keyStart);
    if (!isRemoval) block.set(value, valueStart);

    const hash = this.hashOf(key);
    const older = this.newestByHash.get(hash);
    const replaced = find(key, older);
    if (replaced !== undefined) replaced.isLatest = false;
    const change = new Change(block, keyStart, valueStart, keyStart + size, isRemoval, older);
    this.newestByHash.set(hash, change);
    this.changes.push(change);
    this.bytes += change.bytes - (replaced?.bytes ?? 0);
    this.memoryBytes += change.bytes - size; // `reserve` has counted the whole block.
    this.version += 1;
  }

  /** Undoes all changes except the first `count`. */
  truncate(count: number): void {
    for (const change of this.changes.splice(count).reverse()) {
      const key = change.key();
      if (change.older === undefined) this.newestByHash.delete(this.hashOf(key));
      else this.newestByHash.set(this.hashOf(key), change.older);
      const replaced = find(key, change.older);
      if (replaced !== undefined) replaced.isLatest = true;
      this.bytes -= change.bytes - (replaced?.bytes ?? 0);
      this.version += 1;
    }
    if (this.sortedCount <= count) return;
    this.sorted = new SortedKeys();
    this.sortedCount = 0;
  }

  /** Returns the latest change of each key, oldest first. */
  latestChanges(): Change[] {
    return this.changes.filter((change) => change.isLatest);
  }

  /** Returns all keys in order, as strings with one character for each byte. The result is valid until the memtable changes. */
  sortedKeys(): SortedKeys {
    while (this.sortedCount < this.changes.length) {
      const change = this.changes[this.sortedCount++] as Change;
      if (change.isLatest) this.sorted.add(change.keyText());
    }
    return this.sorted;
  }

  /** Reserves `size` bytes in the current block, or in a new block if they do not fit. Returns their offset. */
  private reserve(size: number): number {
    if (this.blockUsedBytes + size > this.block.length) {
      this.block = Buffer.allocUnsafeSlow(Math.max(size, BLOCK_BYTES));
      this.blockUsedBytes = 0;
      this.memoryBytes += this.block.length;
    }
    this.blockUsedBytes += size;
    return this.blockUsedBytes - size;
  }
}

/** Returns a hash function for keys (FNV-1a). Its seed is random, so that clients cannot predict which keys have the same hash. */
export function randomKeyHash(): (key: Uint8Array) => number {
  const seed = randomInt(2 ** 30);
  return (key) => {
    let hash = seed;
    for (let i = 0, { length } = key; i < length; i += 1) hash = Math.imul(hash ^ (key[i] as number), FNV_PRIME);
    return hash;
  };
}

/** Returns the latest change of a key, by searching the hash chain that starts at `newest`. */
function find(key: Uint8Array, newest: Change | undefined): Change | undefined {
  let change = newest;
  while (change !== undefined && !change.hasKey(key)) change = change.older;
  return change;
}
