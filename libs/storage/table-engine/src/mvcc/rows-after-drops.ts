import type { Entry } from '@synod/runtime';
import { cursorOver, type EntryCursor } from '../tables/entry-cursor';
import { HEADER_BYTES, TAG, TIMESTAMP_BYTES } from './version-row';

type Entries = AsyncIterable<Entry> | Iterable<Entry>;

/** Returns the timestamp of the drop that hides the row at a cursor's position, if any. */
export type DropTime = (bytes: Buffer, keyStart: number, valueStart: number, valueEnd: number) => bigint | undefined;

/** Newest rows of consecutive parts of a range, for one pass. A row that a drop hides appears as the tombstone for which the drop stands. */
export class RowsAfterDrops implements EntryCursor, AsyncIterable<Entry> {
  bytes: Buffer = Buffer.alloc(0);
  keyStart = 0;
  valueStart = 0;
  valueEnd = 0;
  private rows: EntryCursor | undefined;

  /** @param parts in the direction of the read */
  constructor(
    private readonly parts: Entries[],
    private readonly dropTime: DropTime,
  ) {}

  cursor(): EntryCursor {
    return this;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Entry> {
    try {
      while (await this.next()) yield { key: Buffer.from(this.keyFrom(0)), value: Buffer.from(this.valueFrom(0)) };
    } finally {
      this.end();
    }
  }

  keyFrom(offset: number): Buffer {
    return this.bytes.subarray(this.keyStart + offset, this.valueStart);
  }

  valueFrom(offset: number): Buffer {
    return this.bytes.subarray(this.valueStart + offset, this.valueEnd);
  }

  next(): boolean | Promise<boolean> {
    const moved = this.rows?.next() ?? false;
    return typeof moved === 'boolean' ? this.arrive(moved) : moved.then((hasRow) => this.arrive(hasRow));
  }

  end(): void {
    this.rows?.end();
  }

  private arrive(hasRow: boolean): boolean | Promise<boolean> {
    if (!hasRow) {
      const part = this.parts.shift();
      this.rows = part && cursorOver(part);
      return part !== undefined && this.next();
    }
    const { bytes, keyStart, valueStart, valueEnd } = this.rows as EntryCursor;
    const droppedTs = this.dropTime(bytes, keyStart, valueStart, valueEnd);
    if (droppedTs === undefined) {
      this.bytes = bytes;
      this.keyStart = keyStart;
      this.valueStart = valueStart;
      this.valueEnd = valueEnd;
      return true;
    }
    this.keyStart = 0;
    this.valueStart = valueStart - keyStart;
    this.valueEnd = this.valueStart + HEADER_BYTES;
    this.bytes = Buffer.allocUnsafe(this.valueEnd);
    bytes.copy(this.bytes, 0, keyStart, valueStart);
    this.bytes.writeBigInt64BE(droppedTs, this.valueStart);
    this.bytes[this.valueStart + TIMESTAMP_BYTES] = TAG.deleted;
    return true;
  }
}
