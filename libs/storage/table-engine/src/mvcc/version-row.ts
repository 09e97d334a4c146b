import { SynodError } from '@synod/runtime';

/**
 * Tag byte that says where a version's value is stored. A row contains a timestamp, the tag, and the value if it is inline. A row's
 * timestamp is initially the version's write time. When `Versions.put` moves the row into the history, the timestamp changes to the time of the
 * overwrite.
 */
export const TAG = { deleted: 0, inline: 1, separate: 2 } as const;
/** Flag bit in a row's tag byte. Set if the row ends with an expiry deadline. */
export const HAS_DEADLINE = 0x80;
export const TIMESTAMP_BYTES = 8;
export const HEADER_BYTES = TIMESTAMP_BYTES + 1;

export function tagOf(row: Buffer): number {
  return row.readUInt8(TIMESTAMP_BYTES) & ~HAS_DEADLINE;
}

export function missingValue(version: bigint): SynodError {
  return new SynodError('corrupt', `store: the value of version ${version} is missing`);
}

const timestampBits = new DataView(new ArrayBuffer(TIMESTAMP_BYTES));
/**
 * Maximum size of a value that is stored inline, in the version's row. An inline value must be copied when its key is overwritten. A
 * separately stored value costs one more row and one more read.
 */
export const INLINE_BYTES_MAX = 512;

const rowBytes = Buffer.allocUnsafeSlow(HEADER_BYTES + INLINE_BYTES_MAX + TIMESTAMP_BYTES);
const rowFields = new DataView(rowBytes.buffer, rowBytes.byteOffset);
/** Views of `rowBytes`, by their length. */
const lentRows: Buffer[] = [];

/** Returns the row of a version, in a buffer that the next call reuses. A `ByteWriter` would overwrite the store key that it has lent. */
export function lendRow(timestamp: bigint, value: Uint8Array | undefined, deadline: bigint | undefined): Buffer {
  const flag = deadline === undefined ? 0 : HAS_DEADLINE;
  let length = HEADER_BYTES;
  rowFields.setBigInt64(0, timestamp);
  if (value === undefined) rowBytes[TIMESTAMP_BYTES] = TAG.deleted;
  else if (value.length > INLINE_BYTES_MAX) rowBytes[TIMESTAMP_BYTES] = TAG.separate | flag;
  else {
    rowBytes[TIMESTAMP_BYTES] = TAG.inline | flag;
    rowBytes.set(value, length);
    length += value.length;
  }
  if (deadline !== undefined) {
    rowFields.setBigInt64(length, deadline);
    length += TIMESTAMP_BYTES;
  }
  return (lentRows[length] ??= rowBytes.subarray(0, length));
}

/** Returns the timestamp of the row from `start` to `end`. `readBigInt64BE` would allocate four bigints. */
export function timestampIn(bytes: Buffer, start: number, end: number): bigint {
  if (end - start < HEADER_BYTES) throw new RangeError('the row of a version is cut off');
  for (let at = 0; at < TIMESTAMP_BYTES; at++) timestampBits.setUint8(at, bytes[start + at] as number);
  return timestampBits.getBigInt64(0);
}

export function tombstoneRow(timestamp: bigint): Buffer {
  return Buffer.from(lendRow(timestamp, undefined, undefined));
}

export function deletionTime(bytes: Buffer, start: number, end: number): bigint | undefined {
  const isDeletion = end - start >= HEADER_BYTES && bytes[start + TIMESTAMP_BYTES] === TAG.deleted;
  return isDeletion ? timestampIn(bytes, start, end) : undefined;
}

export function deadlineOf(row: Buffer): bigint | undefined {
  if ((row.readUInt8(TIMESTAMP_BYTES) & HAS_DEADLINE) === 0) return undefined;
  return row.readBigInt64BE(row.length - TIMESTAMP_BYTES);
}
