import { hash } from 'node:crypto';

/** Number of slots in a table, which then takes 64 MiB. */
const SLOTS = 2 ** 23;
/** Factors by which the first tables are smaller. Keys touch a table all over, so a short file would pay for all pages of a large one. */
const FIRST_SHRINKS = [32, 8, 2];
/** Share of used slots at which a table is full. Beyond it, a search passes many slots. */
const LOAD_MAX = 0.6;

/** Bits that choose the first slot to try for a key, and the two words that stand for the key. */
interface Mark {
  readonly start: number;
  readonly high: number;
  /** Never zero, which marks a free slot. */
  readonly low: number;
}

/** Set of keys in 64 MiB for each five million, whatever their length. It holds 63 bits of each key's digest, in a slot that other bits choose. */
export class SeenKeys {
  private readonly tables: Int32Array[] = [];
  /** Number of keys that the last table can still take. */
  private room = 0;

  constructor(private readonly slotCount = SLOTS) {}

  has(key: string): boolean {
    return this.holds(markOf(key));
  }

  /** Adds a key, and reports whether it is new. */
  add(key: string): boolean {
    const mark = markOf(key);
    if (this.holds(mark)) return false;
    if (this.room === 0) {
      const slots = Math.max(2, Math.floor(this.slotCount / (FIRST_SHRINKS[this.tables.length] ?? 1)));
      this.tables.push(new Int32Array(2 * slots));
      this.room = Math.floor(slots * LOAD_MAX);
    }
    const table = this.tables.at(-1) as Int32Array;
    const at = offsetOf(table, mark);
    table[at] = mark.low;
    table[at + 1] = mark.high;
    this.room--;
    return true;
  }

  private holds(mark: Mark): boolean {
    return this.tables.some((table) => table[offsetOf(table, mark)] !== 0);
  }
}

function markOf(key: string): Mark {
  const digest = hash('sha256', key, 'binary');
  return { start: wordAt(digest, 0) >>> 8, high: wordAt(digest, 4), low: wordAt(digest, 8) | 1 };
}

function wordAt(bytes: string, start: number): number {
  let word = 0;
  for (let at = start; at < start + 4; at++) word = (word << 8) | bytes.charCodeAt(at);
  return word;
}

/** Returns the offset of the slot that holds a mark, or else of the free one in which it belongs. */
function offsetOf(table: Int32Array, { start, high, low }: Mark): number {
  let at = (2 * start) % table.length;
  while (table[at] !== 0 && (table[at] !== low || table[at + 1] !== high)) at = (at + 2) % table.length;
  return at;
}
