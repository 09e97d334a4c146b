import type { Entry, KeyRange } from '@synod/runtime';
import type { Memtable } from './memtable';

/** Scan direction. It lets forward and reverse scans share one implementation. */
interface Direction {
  first(table: Memtable): string | undefined;
  next(table: Memtable, last: string): string | undefined;
  /** Reports whether `key` is still within the range being scanned. */
  inside(key: string): boolean;
  precedes(a: string, b: string): boolean;
}

function directionOf({ start, end, reverse }: KeyRange): Direction {
  const [from, to] = [latin1(start), latin1(end)];
  if (reverse === true) {
    return {
      first: (table) => table.sortedKeys().before(to),
      next: (table, last) => table.sortedKeys().before(last),
      inside: (key) => key >= from,
      precedes: (a, b) => a > b,
    };
  }
  return {
    first: (table) => table.firstKeyFrom(from),
    next: (table, last) => table.sortedKeys().after(last),
    inside: (key) => key < to,
    precedes: (a, b) => a < b,
  };
}

/** Cursor over the keys of one memtable. The memtable may change between two reads. */
class TableCursor {
  private seenVersion = -1;
  private candidate: string | undefined;

  constructor(
    readonly table: Memtable,
    private readonly direction: Direction,
  ) {}

  /** Returns the next key after `last` in the current memtable. Returns undefined at the end of the range. */
  peek(last: string | undefined): string | undefined {
    const { direction, table } = this;
    if (table.version === this.seenVersion && this.candidate !== last) return this.candidate;
    const next = last === undefined ? direction.first(table) : direction.next(table, last);
    this.candidate = next !== undefined && direction.inside(next) ? next : undefined;
    this.seenVersion = table.version;
    return this.candidate;
  }
}

/** Cursor over the entries in LMDB only, ignoring the memtables. Reads entries lazily, because each read may load a page from disk. */
class BaseCursor {
  private current: { readonly key: string; readonly entry: Entry } | undefined;
  private isDone = false;

  constructor(private readonly entries: Iterator<Entry>) {}

  peek(): string | undefined {
    if (this.current === undefined && !this.isDone) {
      const next = this.entries.next();
      if (next.done === true) this.isDone = true;
      else this.current = { key: latin1(next.value.key), entry: next.value };
    }
    return this.current?.key;
  }

  /** Consumes and returns the current entry if it matches `key`. Otherwise returns undefined. */
  take(key: string): Entry | undefined {
    if (this.current?.key !== key) return undefined;
    const { entry } = this.current;
    this.current = undefined;
    return entry;
  }

  close(): void {
    this.entries.return?.();
  }
}

/**
 * Reads a key range by merging the memtables with the underlying LMDB data. Returns only the newest value of each key.
 * @param tables memtables, newest first
 * @param base LMDB entries for the same range and scan direction
 * @param check called before each step; may throw to stop the read
 */
export function* layeredRange(
  tables: readonly Memtable[],
  base: Iterable<Entry>,
  range: KeyRange,
  check: () => void,
): Generator<Entry> {
  const direction = directionOf(range);
  const cursors = tables.map((table) => new TableCursor(table, direction));
  const below = new BaseCursor(base[Symbol.iterator]());
  try {
    let last: string | undefined;
    for (let left = range.limit ?? Infinity; left > 0;) {
      check();
      let key = below.peek();
      let table: Memtable | undefined;
      for (const cursor of cursors) {
        const candidate = cursor.peek(last);
        if (candidate === undefined) continue;
        // If several memtables contain the key, use the newest one. Use the data below the memtables only if no memtable contains the key.
        const isNewer = candidate === key && table === undefined;
        if (key !== undefined && !isNewer && !direction.precedes(candidate, key)) continue;
        key = candidate;
        table = cursor.table;
      }
      if (key === undefined) return;
      last = key;
      const entry = entryOf(key, table, below.take(key));
      if (entry === undefined) continue;
      left -= 1;
      yield entry;
    }
  } finally {
    below.close();
  }
}

function entryOf(key: string, table: Memtable | undefined, below: Entry | undefined): Entry | undefined {
  if (table === undefined) return below;
  const bytes = below?.key ?? Buffer.from(key, 'latin1');
  const value = table.get(bytes)?.copyValue();
  return value && { key: bytes, value };
}

/** Converts bytes to a string with one character for each byte. The strings sort in the same order as the bytes. */
function latin1(bytes: Uint8Array): string {
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return buffer.toString('latin1');
}
