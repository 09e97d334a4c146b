import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { type Entry, type Log, type PointStore, type PointTransaction, SynodError } from '@synod/runtime';
import type { DataFolder } from '@synod/service-kit';
import { checkStorePages, openStore, TableStore } from '@synod/store';
import { groupKeyOf } from '@synod/groups';
import { TABLES_FOLDER, TABLES_FORMAT, tablesIn } from '../folders';
import { LevelRows } from './leveldb/level-rows';
import { SHARD_PREFIX_BYTES, SHARD_ROWS } from '../../state/shard-groups';
import { RowKeys, ROWS } from '../../state/rows/shard-rows';

/** In format 1, a marker byte follows every eight bytes of a key. The marker is 0xff minus the number of padding bytes. */
const GROUP_BYTES = 8;
const TIMESTAMP_BYTES = 8;

/** Folder of the store in format 1. */
export const LMDB_FOLDER = 'store';
/** Folder of the store in formats 2 to 4. */
export const LEVEL_FOLDER = 'level';
/** Amount of copied data between two flushes, in bytes. */
const FLUSH_BYTES = 16 << 20;

/**
 * Brings a data folder of an older format to the current one. The old store stays unchanged until `VERSION` commits the copy, so an
 * interrupted conversion simply starts again.
 * @throws {SynodError} `corrupt` if the old store is damaged or missing; `outcome-unknown` if the disk has no room for the copy
 */
export async function convertFolder(data: DataFolder, log: Log): Promise<void> {
  const { format, clusterId } = data.version;
  if (format < TABLES_FORMAT) {
    const from = path.join(data.folder, format === 1 ? LMDB_FOLDER : LEVEL_FOLDER);
    await empty(path.join(data.folder, TABLES_FOLDER));
    // A node that has joined no cluster has nothing to keep.
    if (clusterId !== undefined || existsSync(from)) await convertStore(from, data.folder, log);
    await data.recordFormat(TABLES_FORMAT);
  }
  for (const name of [LMDB_FOLDER, LEVEL_FOLDER])
    await rm(path.join(data.folder, name), { recursive: true, force: true });
}

/**
 * Copies an older store into a new one.
 * @param from folder of the older store, which is called `LMDB_FOLDER` or `LEVEL_FOLDER`
 * @param dataFolder folder that receives the tables
 */
export async function convertStore(from: string, dataFolder: string, log: Log): Promise<void> {
  if (!existsSync(from)) throw new SynodError('corrupt', `${from} is missing`);
  log.info('converting the store to tables', { from, to: path.join(dataFolder, TABLES_FOLDER) });
  const target = await TableStore.open(tablesIn(dataFolder));
  try {
    await (path.basename(from) === LMDB_FOLDER ? copyLmdb : copyLevel)(from, target, log);
  } finally {
    await target.close();
  }
}

function copyLevel(folder: string, target: PointStore, log: Log): Promise<void> {
  const rows = new LevelRows(folder);
  const copy = (transaction: PointTransaction, { key, value }: Entry): void => transaction.put(key, value);
  return copyRows({ rows, copy, share: () => rows.readBytes / (rows.totalBytes + 1) }, target, log);
}

async function copyLmdb(folder: string, target: PointStore, log: Log): Promise<void> {
  await checkStorePages(folder);
  const source = await openStore({ folder });
  try {
    const snapshot = source.snapshot();
    // Reading backwards returns the versions of each key oldest first.
    const all = { start: Buffer.alloc(0), end: Buffer.of(0xff), reverse: true };
    let total = 0;
    for (const rows = snapshot.range(all)[Symbol.iterator](); rows.next().done !== true;) total++;
    await copyRows({ rows: snapshot.range(all), copy: copyLmdbRow, share: (copied) => copied / total }, target, log);
  } finally {
    await source.close();
  }
}

interface Source {
  readonly rows: Iterable<Entry>;
  readonly copy: (transaction: PointTransaction, row: Entry) => void;
  /** Returns the share of the store that is done after a number of rows. */
  readonly share: (copied: number) => number;
}

async function copyRows({ rows, copy, share }: Source, target: PointStore, log: Log): Promise<void> {
  let copied = 0;
  for (const row of rows) {
    target.transaction((transaction) => copy(transaction, row));
    copied++;
    if (target.pendingBytes < FLUSH_BYTES) continue;
    await target.flush();
    log.info('converted rows', { copied, percent: Math.floor(100 * share(copied)) });
  }
  await target.flush();
  log.info('converted rows', { copied, percent: 100 });
}

/** Removes the contents of a folder. The folder itself stays, because it may be a link to another disk. */
export async function empty(folder: string): Promise<void> {
  if (!existsSync(folder)) return;
  for (const name of await readdir(folder)) await rm(path.join(folder, name), { recursive: true });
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
