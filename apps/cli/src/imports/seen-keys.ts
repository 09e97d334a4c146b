import { hash } from 'node:crypto';

/** Number of slots in a table, which then takes 64 MiB. */
const SLOTS = 2 ** 23;
/** Share of used slots at which a table is full. Beyond it, a search passes many slots. */
const LOAD_MAX = 0.6;

/** First slot to try for a key, and the bits that stand for the key. */
interface Mark {
  readonly start: number;
  readonly print: bigint;
}

/** Set of keys in 64 MiB for each five million, whatever their length. It holds 63 bits of each key's digest, in a slot that other bits choose. */
export class SeenKeys {
  private readonly tables: BigUint64Array[] = [];
  /** Number of keys that the last table can still take. */
  private room = 0;

  constructor(private readonly slotCount = SLOTS) {}

  has(key: string): boolean {
    return this.holds(this.markOf(key));
  }

  /** Adds a key, and reports whether it is new. */
  add(key: string): boolean {
    const { start, print } = this.markOf(key);
    if (this.holds({ start, print })) return false;
    if (this.room === 0) {
      this.tables.push(new BigUint64Array(this.slotCount));
      this.room = Math.floor(this.slotCount * LOAD_MAX);
    }
    const table = this.tables.at(-1) as BigUint64Array;
    table[slotOf(table, start, print)] = print;
    this.room--;
    return true;
  }

  private markOf(key: string): Mark {
    const digest = hash('sha256', key);
    // Zero marks a free slot.
    const print = BigInt(`0x${digest.slice(0, 16)}`) | 1n;
    return { start: Number.parseInt(digest.slice(16, 22), 16) % this.slotCount, print };
  }

  private holds({ start, print }: Mark): boolean {
    return this.tables.some((table) => table[slotOf(table, start, print)] === print);
  }
}

/** Returns the slot that holds a print, or else the free one in which it belongs. */
function slotOf(table: BigUint64Array, start: number, print: bigint): number {
  let slot = start;
  while (table[slot] !== 0n && table[slot] !== print) slot = (slot + 1) % table.length;
  return slot;
}
