import type { EntryCursor } from '../tables/entry-cursor';
import type { Bounds } from '../tables/record';

/** Cursor whose reader takes the bytes where they lie. */
export type RowPosition = Omit<EntryCursor, 'keyFrom' | 'valueFrom'>;

/** Half-open range of the keys with a prefix, given without it. Each character is a byte: a buffer would cost more than a short part does. */
export interface Part {
  readonly start: string;
  readonly end: string;
}

export interface Parts {
  readonly prefix: Buffer;
  /** At least one part, in the order of reading. They must not overlap. */
  readonly list: readonly Part[];
}

interface PartsSource {
  readonly reverse: boolean;
  /** Offset of the client's key in a store key. */
  readonly keyOffset: number;
  /** Returns a cursor over a range of the client's keys. */
  open(range: Bounds): EntryCursor;
  /** Called before each seek but the first. It returns a promise to let other work run. */
  pause(): Promise<void> | undefined;
}

/** Number of rows between two parts that the cursor passes before it seeks. A seek costs as much as several dozen rows. */
const GAP_ROWS_MAX = 8;

/** Cursor over the rows of sorted ranges. It steps over a short gap between two of them, and seeks over a long one. */
export class PartsCursor implements RowPosition {
  bytes: Buffer = Buffer.alloc(0);
  keyStart = 0;
  valueStart = 0;
  valueEnd = 0;
  private rows: EntryCursor;
  /** Number of the first part that the cursor has not passed. */
  private at = 0;
  private gapRows = 0;

  constructor(
    private readonly parts: Parts,
    private readonly source: PartsSource,
  ) {
    this.rows = this.openRest();
  }

  next(): boolean | Promise<boolean> {
    for (;;) {
      const moved = this.rows.next();
      if (typeof moved !== 'boolean') return this.arriveLater(moved);
      const found = this.arrive(moved);
      if (found !== undefined) return found;
    }
  }

  end(): void {
    this.rows.end();
  }

  private async arriveLater(moved: Promise<boolean>): Promise<boolean> {
    return this.arrive(await moved) ?? this.next();
  }

  /** Returns the result of `next`; undefined if the cursor is between two parts, and must move on. */
  private arrive(hasRow: boolean): boolean | Promise<boolean> | undefined {
    if (!hasRow) return false;
    const { rows } = this;
    const { list } = this.parts;
    const { reverse } = this.source;
    const entered = this.at;
    // The rows end with the last part, so they never pass it.
    let part = list[this.at] as Part;
    while (reverse ? this.isBelow(part.start) : !this.isBelow(part.end)) part = list[++this.at] as Part;
    const mayBeInGap = this.at > entered || this.gapRows > 0;
    if (mayBeInGap && (reverse ? !this.isBelow(part.end) : this.isBelow(part.start)))
      return ++this.gapRows > GAP_ROWS_MAX ? this.seek() : undefined;
    this.gapRows = 0;
    this.bytes = rows.bytes;
    this.keyStart = rows.keyStart;
    this.valueStart = rows.valueStart;
    this.valueEnd = rows.valueEnd;
    return true;
  }

  private seek(): Promise<boolean> | undefined {
    this.rows.end();
    this.rows = this.openRest();
    this.gapRows = 0;
    return this.source.pause()?.then(() => this.next());
  }

  /** Returns a cursor over the keys from the present part to the last. */
  private openRest(): EntryCursor {
    const { prefix, list } = this.parts;
    const [near, far] = [list[this.at], list.at(-1)] as [Part, Part];
    const [low, high] = this.source.reverse ? [far, near] : [near, far];
    return this.source.open({ start: keyOf(prefix, low.start), end: keyOf(prefix, high.end) });
  }

  /** Reports whether the key of the present row sorts before a bound. */
  private isBelow(bound: string): boolean {
    const { bytes, keyStart, valueStart } = this.rows;
    const start = keyStart + this.source.keyOffset + this.parts.prefix.length;
    for (let at = 0, length = Math.min(valueStart - start, bound.length); at < length; at++) {
      const difference = (bytes[start + at] as number) - bound.charCodeAt(at);
      if (difference !== 0) return difference < 0;
    }
    return valueStart - start < bound.length;
  }
}

function keyOf(prefix: Buffer, suffix: string): Buffer {
  const key = Buffer.allocUnsafe(prefix.length + suffix.length);
  key.set(prefix);
  for (let at = 0; at < suffix.length; at++) key[prefix.length + at] = suffix.charCodeAt(at);
  return key;
}
