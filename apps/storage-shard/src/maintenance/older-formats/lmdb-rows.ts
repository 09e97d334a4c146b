import { groupKeyOf } from '@synod/groups';
import type { Entry, PointTransaction } from '@synod/runtime';
import { SHARD_PREFIX_BYTES, SHARD_ROWS } from '../../state/shard-groups';
import { RowKeys, ROWS } from '../../state/rows/shard-rows';

/** In format 1, a marker byte follows every eight bytes of a key. The marker is 0xff minus the number of padding bytes. */
const GROUP_BYTES = 8;
const TIMESTAMP_BYTES = 8;

/** Copies a row of folder format 1, and converts it if it stores a version. The versions of a key must come oldest first. */
export function copyLmdbRow(transaction: PointTransaction, { key, value }: Entry): void {
  const inGroup = groupKeyOf(key);
  if (inGroup[0] !== SHARD_ROWS || inGroup[SHARD_PREFIX_BYTES] !== ROWS.formerVersions)
    return transaction.put(key, value);
  const { versions } = new RowKeys(key.subarray(0, key.length - inGroup.length + SHARD_PREFIX_BYTES));
  const userKey = withoutMarkers(inGroup.subarray(SHARD_PREFIX_BYTES + 1, -TIMESTAMP_BYTES));
  const timestamp = ~key.readBigInt64BE(key.length - TIMESTAMP_BYTES);
  const isDeletion = value[0] === 0;
  versions.putTwice(transaction, userKey, timestamp, isDeletion ? undefined : value.subarray(1));
}

function withoutMarkers(encoded: Buffer): Buffer {
  const groups: Buffer[] = [];
  for (let at = 0; at < encoded.length; at += GROUP_BYTES + 1) {
    const padding = 0xff - encoded.readUInt8(at + GROUP_BYTES);
    groups.push(encoded.subarray(at, at + GROUP_BYTES - padding));
  }
  return Buffer.concat(groups);
}
