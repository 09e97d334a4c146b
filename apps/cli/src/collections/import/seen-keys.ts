import { hash } from 'node:crypto';

/** Number of keys that the search for repeated keys remembers. */
export const KEYS_MAX = 5_000_000;
const SLOTS = 2 ** 23;

/** Set of keys in 64 MiB, whatever their length. It holds 63 bits of each key's digest, in a slot that other bits choose. */
export class SeenKeys {
  private readonly slots = new BigUint64Array(SLOTS);
  private count = 0;

  /** Adds a key while there is room, and reports whether the key is new. */
  add(key: string): boolean {
    const digest = hash('sha256', key);
    // Zero marks a free slot.
    const print = BigInt(`0x${digest.slice(0, 16)}`) | 1n;
    let slot = Number.parseInt(digest.slice(16, 22), 16) % SLOTS;
    for (; this.slots[slot] !== 0n; slot = (slot + 1) % SLOTS) if (this.slots[slot] === print) return false;
    if (this.count < KEYS_MAX) this.slots[slot] = print;
    this.count++;
    return true;
  }
}
