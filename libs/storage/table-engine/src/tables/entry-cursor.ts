import type { Entry } from '@synod/runtime';

/**
 * Position in a range read. Unlike an iterator, it copies nothing. Its buffers may share memory with the store: the reader must not change
 * them, and each keeps its blocks in memory.
 */
export interface EntryCursor {
  /** Buffer with the current key, from `keyStart` to `valueStart`, and its value, up to `valueEnd`. These bytes never change. */
  readonly bytes: Buffer;
  readonly keyStart: number;
  readonly valueStart: number;
  readonly valueEnd: number;
  /** Returns the current key without its first bytes. */
  keyFrom(offset: number): Buffer;
  valueFrom(offset: number): Buffer;
  /** Moves to the next entry, and reports whether there is one. Returns a promise only if it lets other work run. */
  next(): boolean | Promise<boolean>;
  /** Ends the read before its last entry. */
  end(): void;
}

type Entries = AsyncIterable<Entry> | Iterable<Entry>;

/** Returns a cursor that stands before the first entry of a range read, of any store. */
export function cursorOver(entries: Entries & { cursor?(): EntryCursor }): EntryCursor {
  return entries.cursor?.() ?? new IteratorCursor(entries);
}

const NO_BYTES = Buffer.alloc(0);

class IteratorCursor implements EntryCursor {
  bytes: Buffer = NO_BYTES;
  readonly keyStart = 0;
  valueStart = 0;
  valueEnd = 0;
  private readonly iterator: AsyncIterator<Entry> | Iterator<Entry>;

  constructor(entries: Entries) {
    this.iterator = Symbol.asyncIterator in entries ? entries[Symbol.asyncIterator]() : entries[Symbol.iterator]();
  }

  keyFrom(offset: number): Buffer {
    return this.bytes.subarray(offset, this.valueStart);
  }

  valueFrom(offset: number): Buffer {
    return this.bytes.subarray(this.valueStart + offset);
  }

  async next(): Promise<boolean> {
    const next = await this.iterator.next();
    if (next.done === true) return false;
    const { key, value } = next.value;
    this.bytes = Buffer.concat([key, value]);
    this.valueStart = key.length;
    this.valueEnd = this.bytes.length;
    return true;
  }

  end(): void {
    void this.iterator.return?.();
  }
}
