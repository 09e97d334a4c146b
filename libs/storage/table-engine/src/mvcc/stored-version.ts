import type { StoredValue } from '@synod/runtime';
import { copyOf } from '../tables/record';
import { HAS_DEADLINE, HEADER_BYTES, TAG, TIMESTAMP_BYTES } from './version-row';
import type { ScanEntry, Version } from './versions';

const bits = new DataView(new ArrayBuffer(TIMESTAMP_BYTES));

/** Timestamp as two numbers, which compare without allocating a bigint. */
export interface Words {
  readonly high: number;
  readonly low: number;
}

export function wordsOf(timestamp: bigint): Words {
  bits.setBigInt64(0, timestamp);
  return { high: bits.getInt32(0), low: bits.getInt32(4) };
}

/** Version of a key as it lies in the store. Its value is `bytes` from `start` up to `end`. Buffers and bigints are made only on demand. */
export class StoredVersion implements ScanEntry {
  // `declare` spares each row a first initialization with undefined.
  declare bytes: Buffer;
  declare start: number;
  declare end: number;
  declare deadline: bigint | undefined;
  /** `separate` until `setValue` has supplied a large value. */
  declare tag: number;
  declare private high: number;
  declare private low: number;
  declare private readonly keyBytes: Buffer;
  declare private readonly keyStart: number;
  declare private readonly keyEnd: number;

  /** Takes the location of a key, and that of its row in the table `newest`. */
  constructor(keyBytes: Buffer, keyStart: number, keyEnd: number, bytes: Buffer, start: number, end: number) {
    const tag = bytes[start + TIMESTAMP_BYTES] as number;
    this.keyBytes = keyBytes;
    this.keyStart = keyStart;
    this.keyEnd = keyEnd;
    this.bytes = bytes;
    this.start = start + HEADER_BYTES;
    this.end = (tag & HAS_DEADLINE) === 0 ? end : end - TIMESTAMP_BYTES;
    if (this.start > this.end) throw new RangeError('the row of a version is cut off');
    this.deadline = this.end === end ? undefined : bytes.readBigInt64BE(this.end);
    this.tag = tag & ~HAS_DEADLINE;
    this.high = wordAt(bytes, start);
    this.low = wordAt(bytes, start + 4);
  }

  get key(): Buffer {
    return this.keyBytes.subarray(this.keyStart, this.keyEnd);
  }

  get value(): Buffer {
    return this.bytes.subarray(this.start, this.end);
  }

  get version(): bigint {
    bits.setInt32(0, this.high);
    bits.setInt32(4, this.low);
    return bits.getBigInt64(0);
  }

  /** Size of the key and the value. */
  get size(): number {
    return this.keyEnd - this.keyStart + this.end - this.start;
  }

  isAfter({ high, low }: Words): boolean {
    return this.high > high || (this.high === high && this.low >>> 0 > low >>> 0);
  }

  /** Returns a copy that shares no memory with the store. */
  keep(): ScanEntry {
    const { version, deadline } = this;
    const key = copyOf(this.keyBytes, this.keyStart, this.keyEnd);
    return { key, value: copyOf(this.bytes, this.start, this.end), version, deadline };
  }

  setValue({ bytes, start, end }: StoredValue): void {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.tag = TAG.inline;
  }

  /** Turns this into an earlier version of its key; undefined if the key did not exist then. */
  revertTo(earlier: Version | undefined): void {
    this.tag = TAG.deleted;
    if (earlier?.value === undefined) return;
    this.setValue({ bytes: earlier.value, start: 0, end: earlier.value.length });
    ({ high: this.high, low: this.low } = wordsOf(earlier.version));
    this.deadline = earlier.deadline;
  }
}

function wordAt(bytes: Buffer, at: number): number {
  const high = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16);
  return high | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number);
}
