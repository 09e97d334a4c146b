import { compareSlices } from './slices';

/** Iterates over key-value pairs. `bytes` contains the current pair, and may change at the next call of `advance`. */
export interface PairCursor {
  readonly bytes: Buffer;
  readonly keyStart: number;
  readonly keyEnd: number;
  readonly valueStart: number;
  readonly valueEnd: number;
  /** Moves to the next pair. The first call moves to the first pair. @returns false if there are no more pairs */
  advance(): boolean;
}

/** Compares two pairs bytewise, by key and then by value. The tie-break makes the output order deterministic. */
export function comparePairs(a: PairCursor, b: PairCursor): number {
  const keys = compareSlices(a.bytes, a.keyStart, a.keyEnd, b.bytes, b.keyStart, b.keyEnd);
  if (keys !== 0) return keys;
  return compareSlices(a.bytes, a.valueStart, a.valueEnd, b.bytes, b.valueStart, b.valueEnd);
}

/** Iterates over the values of one key, in order. The values can be read only once. */
export interface GroupValues {
  /** Moves to the next value. @returns false if there are no more values */
  next(): boolean;
  readonly bytes: Buffer;
  readonly start: number;
  readonly end: number;
}

export type EmitPair = (key: Uint8Array, value: Uint8Array) => void;

/** Combine or reduce function that works on bytes. `key` is a copy, so the function may keep it. */
export type GroupFunction = (key: Buffer, values: GroupValues, emit: EmitPair) => void;

/**
 * Calls `run` once for each distinct key. The pairs must be sorted by key.
 * @returns the number of keys
 */
export function forEachGroup(cursor: PairCursor, run: (key: Buffer, values: GroupValues) => void): number {
  let groups = 0;
  let more = cursor.advance();
  while (more) {
    const key = Buffer.from(cursor.bytes.subarray(cursor.keyStart, cursor.keyEnd));
    const values = new ValuesOfKey(cursor, key);
    run(key, values);
    while (values.next());
    more = values.cursorHasMore;
    groups++;
  }
  return groups;
}

class ValuesOfKey implements GroupValues {
  /** True until `next` is called for the first time. */
  private first = true;
  private ended = false;
  cursorHasMore = true;

  constructor(
    private readonly cursor: PairCursor,
    private readonly key: Buffer,
  ) {}

  get bytes(): Buffer {
    return this.cursor.bytes;
  }

  get start(): number {
    return this.cursor.valueStart;
  }

  get end(): number {
    return this.cursor.valueEnd;
  }

  next(): boolean {
    if (this.ended) return false;
    if (this.first) {
      this.first = false;
      return true;
    }
    this.cursorHasMore = this.cursor.advance();
    this.ended = !this.cursorHasMore || !this.sameKey();
    return !this.ended;
  }

  private sameKey(): boolean {
    const { bytes, keyStart, keyEnd } = this.cursor;
    return compareSlices(bytes, keyStart, keyEnd, this.key, 0, this.key.length) === 0;
  }
}
