import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Entry, type Log, type PointStore, type PointTransaction, silentLog, SynodError } from '@synod/runtime';
import { type DataFolder, emptyFolder } from '@synod/service-kit';
import { copyToTables, type LmdbSource, readLmdb, TableStore } from '@synod/store';
import { groupKeyOf } from '@synod/groups';
import { TABLES_FOLDER, TABLES_FORMAT, tablesIn } from '../folders';
import { LevelRows } from './leveldb/level-rows';
import { SHARD_PREFIX_BYTES, SHARD_ROWS } from '../../state/shard-groups';
import { RowKeys, ROWS } from '../../state/rows/shard-rows';

/** In format 1, a marker byte follows every eight bytes of a key. The marker is 0xff minus the number of padding bytes. */
const GROUP_BYTES = 8;
const TIMESTAMP_BYTES = 8;

/** Folder of the store in format 1. */
const LMDB_FOLDER = 'store';
/** Folder of the store in formats 2 to 4. */
export const LEVEL_FOLDER = 'level';

/**
 * Brings a data folder of an older format to the current one. The old store stays unchanged until `VERSION` commits the copy, so an
 * interrupted conversion simply starts again.
 * @throws {SynodError} `corrupt` if the old store is damaged or missing; `outcome-unknown` if the disk has no room for the copy
 */
export async function convertFolder(data: DataFolder, log: Log): Promise<void> {
  const { format, clusterId } = data.version;
  if (format < TABLES_FORMAT) {
    const folder = storeFolderOf(data.folder, format);
    await emptyFolder(path.join(data.folder, TABLES_FOLDER));
    // A node that has joined no cluster has nothing to keep.
    if (clusterId !== undefined || existsSync(folder)) await convertStore({ folder }, data.folder, log);
    await data.recordFormat(TABLES_FORMAT);
  }
  for (const name of [LMDB_FOLDER, LEVEL_FOLDER])
    await rm(path.join(data.folder, name), { recursive: true, force: true });
}

/**
 * Converts the store of a stopped node in the system's temporary folder, and opens the result, which `close` removes. Never changes the
 * node's folder.
 */
export async function openConvertedCopy(dataFolder: string, format: number): Promise<PointStore> {
  const scratch = await mkdtemp(path.join(tmpdir(), 'synod-stopped-'));
  const discard = (): Promise<void> => rm(scratch, { recursive: true, force: true });
  try {
    await convertStore({ folder: storeFolderOf(dataFolder, format), scratch }, scratch, silentLog);
    const store = await TableStore.open(tablesIn(scratch));
    const close = store.close.bind(store);
    return Object.assign(store, { close: () => close().finally(discard) });
  } catch (error) {
    await discard();
    throw error;
  }
}

function storeFolderOf(dataFolder: string, format: number): string {
  return path.join(dataFolder, format === 1 ? LMDB_FOLDER : LEVEL_FOLDER);
}

/**
 * Copies an older store into a new one.
 * @param from the older store, whose folder is called `LMDB_FOLDER` or `LEVEL_FOLDER`. LevelDB is read without a `scratch` copy.
 * @param dataFolder folder that receives the tables
 */
async function convertStore(from: LmdbSource, dataFolder: string, log: Log): Promise<void> {
  const { folder } = from;
  if (!existsSync(folder)) throw new SynodError('corrupt', `${folder} is missing`);
  log.info('converting the store to tables', { from: folder, to: path.join(dataFolder, TABLES_FOLDER) });
  const tables = tablesIn(dataFolder);
  if (path.basename(folder) === LEVEL_FOLDER) {
    const rows = new LevelRows(folder);
    return copyToTables({ rows, share: () => rows.readBytes / (rows.totalBytes + 1) }, tables, log);
  }
  // Reading backwards returns the versions of each key oldest first.
  return readLmdb(from, ({ descending: rows, count }) =>
    copyToTables({ rows, convert: copyLmdbRow, share: (copied) => copied / count }, tables, log),
  );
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
