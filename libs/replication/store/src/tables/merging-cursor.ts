import { compareRecords, type Cursor, NONE, recordEnd, type Span } from './record';

interface Source {
  readonly cursor: Cursor;
  /** Position among the sources; 0 is the newest. */
  readonly age: number;
}

const NO_BYTES = Buffer.alloc(0);

/** Cursor over several cursors. Of the records with the same key, it shows only the newest, which may be a removal. */
export class MergingCursor implements Cursor {
  bytes: Buffer = NO_BYTES;
  at = NONE;
  /** Size of the older records that the latest move has passed. One tombstone can hide a megabyte. */
  hiddenBytes = 0;
  /**
   * Sources that are not at their end, each at a different key. The one with the current key stands last. A sorted list beats a heap here,
   * because there are few sources, and the largest one mostly stays in front.
   */
  private readonly queue: Source[] = [];
  private readonly direction: number;
  /** Length of the prefix that all keys of the span have. */
  private readonly shared: number;

  /** @param cursors cursors over `span`, newest first */
  constructor(cursors: readonly Cursor[], span: Span) {
    this.direction = span.reverse === true ? -1 : 1;
    this.shared = sharedLength(span);
    cursors.forEach((cursor, age) => this.enqueue({ cursor, age }));
    this.show();
  }

  next(): void {
    this.hiddenBytes = 0;
    const { queue } = this;
    const { cursor } = queue[queue.length - 1] as Source;
    cursor.next();
    // A flush mostly has a single source.
    if (queue.length === 1) {
      this.bytes = cursor.bytes;
      this.at = cursor.at;
      return;
    }
    this.enqueue(queue.pop() as Source);
    this.show();
  }

  private enqueue(first: Source): void {
    const { queue, direction } = this;
    let source = first;
    let place = queue.length;
    for (; place > 0 && source.cursor.at !== NONE; place--) {
      const other = queue[place - 1] as Source;
      const order =
        direction *
        compareRecords(source.cursor.bytes, source.cursor.at, other.cursor.bytes, other.cursor.at, this.shared);
      if (order < 0) break;
      if (order > 0) continue;
      // The newer record keeps the place. The older source skips its record, and looks for a later place.
      if (source.age < other.age) {
        queue[place - 1] = source;
        source = other;
      }
      this.hiddenBytes += recordEnd(source.cursor.bytes, source.cursor.at) - source.cursor.at;
      source.cursor.next();
    }
    if (source.cursor.at === NONE) return;
    for (let i = queue.length; i > place; i--) queue[i] = queue[i - 1] as Source;
    queue[place] = source;
  }

  private show(): void {
    const { queue } = this;
    if (queue.length === 0) {
      this.at = NONE;
      return;
    }
    const { cursor } = queue[queue.length - 1] as Source;
    this.bytes = cursor.bytes;
    this.at = cursor.at;
  }
}

function sharedLength({ start, end }: Span): number {
  let length = 0;
  while (length < start.length && start[length] === end?.[length]) length++;
  return length;
}
