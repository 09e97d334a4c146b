import { groupKeyOf } from '@synod/groups';
import { copyToTables, LevelRows, LmdbRows } from '@synod/older-formats';
import type { Entry, Log, PointTransaction } from '@synod/runtime';
import type { Conversion, Migrations } from '@synod/service-kit';
import { RowKeys, ROWS } from '../state/rows/shard-rows';
import { SHARD_PREFIX_BYTES, SHARD_ROWS } from '../state/shard-groups';
import { TABLES_FOLDER, tablesIn } from './folders';

const FROM_LMDB: Conversion = { reads: 'store', writes: TABLES_FOLDER, run: convertLmdb };
const FROM_LEVELDB: Conversion = { reads: 'level', writes: TABLES_FOLDER, run: convertLevelDb };

/**
 * Migrations of a storage node's data folder. They change the files of the store, but no replicated state: replicas stop at different log
 * positions, and must still compare as equal. The branches for old commands and rows therefore stay in `state/`.
 */
export const MIGRATIONS: Migrations = {
  1: { to: 8, conversion: FROM_LMDB },
  2: { to: 8, conversion: FROM_LEVELDB },
  3: { to: 8, conversion: FROM_LEVELDB },
  4: { to: 8, conversion: FROM_LEVELDB },
  5: { to: 8 },
  6: { to: 8 },
  7: { to: 8 },
};

/** In format 1, a marker byte follows every eight bytes of a key. The marker is 0xff minus the number of padding bytes. */
const GROUP_BYTES = 8;
const TIMESTAMP_BYTES = 8;

async function convertLevelDb(source: string, target: string, log: Log): Promise<void> {
  await copyToTables(new LevelRows(source), { tables: tablesIn(target), log });
}

async function convertLmdb(source: string, target: string, log: Log): Promise<void> {
  // Reading backwards returns the versions of each key oldest first.
  const rows = await LmdbRows.open(source, 'descending');
  await copyToTables(rows, { tables: tablesIn(target), log, convert: copyLmdbRow });
}

/** Copies a row of folder format 1, and converts it if it stores a version. The versions of a key must come oldest first. */
function copyLmdbRow(transaction: PointTransaction, { key, value }: Entry): void {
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
