import { compareRecords, type Cursor, NONE, recordEnd, type Span } from './record';

interface Source {
  readonly cursor: Cursor;
  /** Position among the sources; 0 is the newest. */
  readonly age: number;
}

const NO_BYTES = Buffer.alloc(0);
/** After a source has stayed in front for `after` records, one comparison tests its next `records`. Source: galloping in Timsort. */
const GALLOP = { after: 4, records: 16 } as const;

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
  /** Number of comparisons in a row that the front source has won. */
  private wins = 0;
  /** Number of its further records that are known to precede those of all other sources. */
  private lead = 0;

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
    const front = queue[queue.length - 1] as Source;
    const { cursor } = front;
    cursor.next();
    // A flush mostly has a single source.
    if (queue.length === 1 || (this.lead > 0 && cursor.at !== NONE)) {
      this.bytes = cursor.bytes;
      this.at = cursor.at;
      if (this.lead > 0 && --this.lead === 0) this.gallop(cursor);
      return;
    }
    this.lead = 0;
    this.enqueue(queue.pop() as Source);
    this.show();
    if (this.at === NONE || queue[queue.length - 1] !== front) this.wins = 0;
    else if (++this.wins >= GALLOP.after && queue.length > 1) this.gallop(cursor);
  }

  private gallop(front: Cursor): void {
    const { cursor: second } = this.queue[this.queue.length - 2] as Source;
    const ahead = front.peek?.(GALLOP.records) ?? NONE;
    // That record may lie beyond the span, and so lack the shared prefix.
    if (ahead !== NONE && compareRecords(front.bytes, ahead, second.bytes, second.at) < 0) this.lead = GALLOP.records;
    else this.wins = GALLOP.after - GALLOP.records;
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
