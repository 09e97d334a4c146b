import { compareKey, NONE, recordEnd } from '../record';

const SLOTS_PER_KEY = 2;
/** Number of slots that a search tries. Keys that were chosen to collide are found through the table's index instead. */
const PROBES_MAX = 32;

/**
 * Verified records of a whole table, with a hash table of their keys. A search through the index and a block misses the
 * processor's cache at each record that it passes. This one mostly misses it twice.
 */
export class ResidentData {
  /** Linear probing; 0 is a free slot. The low bits hold a record's offset plus 1, and the others are those of its key's hash. */
  private readonly slots: Int32Array;
  private readonly offsetMask: number;

  /** @param hashes hashes of the records' keys, in their order */
  constructor(
    readonly bytes: Buffer,
    hashes: readonly number[],
  ) {
    this.slots = new Int32Array(SLOTS_PER_KEY * hashes.length + PROBES_MAX);
    this.offsetMask = -1 >>> Math.clz32(bytes.length);
    const { slots, offsetMask } = this;
    let at = 0;
    for (const hash of hashes) {
      let slot = this.firstSlot(hash);
      const end = slot + PROBES_MAX;
      while (slot < end && slots[slot] !== 0) slot++;
      if (slot < end) slots[slot] = (hash & ~offsetMask) | (at + 1);
      at = recordEnd(bytes, at);
    }
  }

  /** Returns the memory for a table with so many bytes and keys. */
  static sizeFor(recordBytes: number, keyCount: number): number {
    return recordBytes + Int32Array.BYTES_PER_ELEMENT * SLOTS_PER_KEY * keyCount;
  }

  /** Returns the offset of a key's record; `NONE` if there is none; undefined if too many keys collide to tell. */
  find(key: Uint8Array, hash: number): number | undefined {
    const { bytes, slots, offsetMask } = this;
    for (let slot = this.firstSlot(hash), end = slot + PROBES_MAX; slot < end; slot++) {
      const content = slots[slot] as number;
      if (content === 0) return NONE;
      const at = (content & offsetMask) - 1;
      if (((content ^ hash) & ~offsetMask) === 0 && compareKey(bytes, at, key) === 0) return at;
    }
    return undefined;
  }

  private firstSlot(hash: number): number {
    return (hash & 0x7fff_ffff) % (this.slots.length - PROBES_MAX);
  }
}
