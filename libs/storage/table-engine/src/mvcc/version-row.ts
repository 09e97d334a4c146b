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
