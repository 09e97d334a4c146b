import type { StoreReader, StoreTransaction } from '@synod/runtime';
import { mvccKey, timestampOf, versionKey, versionsEnd, versionsStart, TIMESTAMP_MAX } from './mvcc-key';

/** Version of a key that a read has found. It is the newest one at or below the timestamp of the read. */
export interface Version {
  /** Value of the key. Undefined if the key was deleted at this version. */
  readonly value: Buffer | undefined;
  /** Timestamp at which this version was written. */
  readonly version: bigint;
}

/** First byte of each stored version. If the byte is `present`, the value of the key follows. */
const TAG = { deleted: 0, present: 1 } as const;
const DELETED = Buffer.from([TAG.deleted]);

/**
 * Writes a version of `key` at `timestamp`. Replaces an existing version with the same timestamp.
 * @param value undefined to delete the key at that timestamp
 */
export function putVersion(
  transaction: StoreTransaction,
  prefix: Uint8Array,
  key: Uint8Array,
  timestamp: bigint,
  value: Uint8Array | undefined,
): void {
  transaction.put(mvccKey(prefix, key, timestamp), value === undefined ? DELETED : present(value));
}

/**
 * Returns the newest version of `key` at or below `timestamp`. Needs only one seek in the store.
 * @returns undefined if the key had no version at that time
 */
export function readAt(
  reader: StoreReader,
  prefix: Uint8Array,
  key: Uint8Array,
  timestamp: bigint,
): Version | undefined {
  return newestBelow(reader, versionsStart(prefix, key), timestamp);
}

/** Returns the timestamp of the newest version of `key`, even if that version is a deletion. Returns undefined if the key has no versions. */
export function newestVersion(reader: StoreReader, prefix: Uint8Array, key: Uint8Array): bigint | undefined {
  return readAt(reader, prefix, key, TIMESTAMP_MAX)?.version;
}

function newestBelow(reader: StoreReader, start: Buffer, timestamp: bigint): Version | undefined {
  const range = { start: versionKey(start, timestamp), end: versionsEnd(start), limit: 1 };
  for (const { key, value } of reader.range(range)) return { value: valueOf(value), version: timestampOf(key) };
  return undefined;
}

/** Decodes the stored form of a version and returns its value, or undefined for a deletion. The result shares memory with `stored`. */
export function valueOf(stored: Buffer): Buffer | undefined {
  return stored[0] === TAG.present ? stored.subarray(1) : undefined;
}

function present(value: Uint8Array): Buffer {
  const stored = Buffer.allocUnsafe(1 + value.length);
  stored[0] = TAG.present;
  stored.set(value, 1);
  return stored;
}
