import type { Row } from '@synod/messages';
import { type ByteRange, copyIn, type Layout, linkedPlace } from '../layout';
import { keyOfPlace, type StoredRow } from '../step-view';

/** Copy of a record in an entry of an index with `stores`, in the shape of the record's row. It lacks the record's version. */
export class RecordCopy implements StoredRow {
  readonly version = 0n;
  readonly deadline = undefined;
  readonly bytes: Buffer;
  readonly start: number;
  readonly end: number;

  private constructor(
    private readonly layout: Layout,
    private readonly entry: ByteRange,
    { bytes, start, end }: ByteRange,
  ) {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
  }

  /** Returns undefined if the entry holds no copy. */
  static in(layout: Layout, entry: ByteRange): RecordCopy | undefined {
    const copy = copyIn(entry);
    return copy && new RecordCopy(layout, entry, copy);
  }

  get key(): Buffer {
    return keyOfPlace(this.layout, linkedPlace(this.entry));
  }

  get value(): Buffer {
    return this.bytes.subarray(this.start, this.end);
  }

  keep(): Row {
    return { key: this.key, value: Buffer.from(this.value), version: this.version };
  }
}
