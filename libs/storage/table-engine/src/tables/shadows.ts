import { areRecords, countBelow, HEADER_BYTES, keyView, recordOffsets, valueStart, writeRecord } from './record';

const VALUE_BYTES = 6;

/** Key of a record, and the size of the older records that the table's records hide up to and including that key. */
export interface ShadowMark {
  readonly key: Buffer;
  readonly bytes: number;
}

/**
 * Estimated location of the older records that a table hides. A few tombstones can hide gigabytes, so the table's own blocks say little
 * about where the garbage is.
 */
export class Shadows {
  readonly totalBytes: number;
  private readonly offsets: Int32Array;

  /** @param records marks in key order, from `encodeShadows` */
  constructor(private readonly records: Buffer) {
    this.offsets = recordOffsets(records, 0, records.length);
    this.totalBytes = this.bytesAt(this.offsets.at(-1));
  }

  bytesBelow(key: Uint8Array): number {
    return this.bytesAt(this.offsets[countBelow(this.records, this.offsets, key) - 1]);
  }

  /** Returns the key that hides byte number `offset` of the garbage. */
  keyAt(offset: number): Buffer {
    return keyView(this.records, this.offsets.find((at) => this.bytesAt(at) > offset) ?? 0);
  }

  private bytesAt(at: number | undefined): number {
    return at === undefined ? 0 : this.records.readUIntLE(valueStart(this.records, at), VALUE_BYTES);
  }
}

export function areShadows(records: Buffer): boolean {
  return areRecords(records, 0, records.length, VALUE_BYTES);
}

export function encodeShadows(marks: readonly ShadowMark[]): Buffer {
  const records = Buffer.alloc(marks.reduce((sum, { key }) => sum + HEADER_BYTES + key.length + VALUE_BYTES, 0));
  const value = Buffer.alloc(VALUE_BYTES);
  let at = 0;
  for (const { key, bytes } of marks) {
    value.writeUIntLE(bytes, 0, VALUE_BYTES);
    at = writeRecord(records, at, key, value);
  }
  return records;
}
