import { constants, existsSync } from 'node:fs';
import { chmod, copyFile, readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { type Log, silentLog, type Store, SynodError } from '@synod/runtime';
import { DataFolder } from '@synod/service-kit';
import { checkStorePages, openStore, TableStore } from '@synod/store';
import { DATA_FOLDER, TABLES_FOLDER } from '../data-format';
import { ALL_ROWS, tablesIn } from './tables-folder';

/** Format of the data folders whose store is an LMDB file. Their rows and their log are those of the present format. */
export const LMDB_FORMAT = 1;
export const LMDB_FOLDER = 'store';
const LMDB_FILE = 'data.mdb';
/** Amount of copied data between two flushes, in bytes. */
const FLUSH_BYTES = 16 << 20;

/**
 * Converts a data folder with LMDB to tables. The old store stays until `VERSION` commits the copy, so an interrupted conversion starts
 * again.
 * @throws {SynodError} `corrupt` if the old store is damaged or missing; `outcome-unknown` if the disk has no room for the copy
 */
export async function convertFolder(data: DataFolder, log: Log): Promise<void> {
  const folder = path.join(data.folder, LMDB_FOLDER);
  if (data.version.format === LMDB_FORMAT) {
    await empty(path.join(data.folder, TABLES_FOLDER));
    // A restored folder has a store before its member has joined.
    if (data.version.clusterId !== undefined || existsSync(path.join(folder, LMDB_FILE))) {
      await checkLmdb(folder);
      log.info('converting the store to tables', { from: folder });
      await copyRows(await openStore({ folder }), () => TableStore.open(tablesIn(data.folder)), log);
    }
    await data.recordFormat(DATA_FOLDER.format);
  }
  await rm(folder, { recursive: true, force: true });
}

/**
 * Converts the data folder of a stopped member back to LMDB, so that earlier releases open it. The tables stay until `VERSION` commits the
 * copy.
 * @returns false if the folder has the older format already
 * @throws {SynodError} `failed-precondition` if the folder is in use; `corrupt` if the store is damaged
 */
export async function revertFolder(dataFolder: string): Promise<boolean> {
  const data = await DataFolder.openReadOnly({ folder: dataFolder, ...DATA_FOLDER });
  try {
    if (data.version.format === LMDB_FORMAT) return false;
    const [folder, tables] = [path.join(data.folder, LMDB_FOLDER), path.join(data.folder, TABLES_FOLDER)];
    await empty(folder);
    if (data.version.clusterId !== undefined || existsSync(tables)) {
      const source = await TableStore.open({ ...tablesIn(data.folder), mode: 'read-only' });
      await copyRows(source, () => openStore({ folder }), silentLog);
    }
    await data.recordFormat(LMDB_FORMAT);
    await empty(tables);
    return true;
  } finally {
    await data.release();
  }
}

/** Opens a copy of a stopped member's LMDB store in the folder `scratch`, because LMDB changes a file when it opens it. */
export async function openLmdbCopy(dataFolder: string, scratch: string): Promise<Store> {
  const folder = path.join(dataFolder, LMDB_FOLDER);
  await checkLmdb(folder);
  await copyFile(path.join(folder, LMDB_FILE), path.join(scratch, LMDB_FILE), constants.COPYFILE_FICLONE);
  await chmod(path.join(scratch, LMDB_FILE), 0o600);
  return openStore({ folder: scratch });
}

/** Checks the structure of the file, because LMDB ends the process with a signal when it reads a corrupt page. */
async function checkLmdb(folder: string): Promise<void> {
  if (!existsSync(path.join(folder, LMDB_FILE)))
    throw new SynodError('corrupt', `${folder} contains no store: the member applied nothing, or the file is lost`);
  await checkStorePages(folder);
}

/** Copies all rows durably, and closes both stores. */
async function copyRows(source: Store, openTarget: () => Promise<Store>, log: Log): Promise<void> {
  let target: Store | undefined;
  const snapshot = source.snapshot();
  try {
    target = await openTarget();
    let [copied, unflushedBytes] = [0, 0];
    for (const { key, value } of snapshot.range(ALL_ROWS)) {
      target.transaction((transaction) => transaction.put(key, value));
      copied++;
      unflushedBytes += key.length + value.length;
      if (unflushedBytes < FLUSH_BYTES) continue;
      unflushedBytes = 0;
      await target.flush();
      log.info('converted rows', { copied });
    }
    await target.flush();
  } finally {
    snapshot.release();
    await Promise.all([source.close(), target?.close()]);
  }
}

/** Removes the contents of a folder. The folder itself stays, because it may be a link to another disk. */
async function empty(folder: string): Promise<void> {
  if (!existsSync(folder)) return;
  for (const name of await readdir(folder)) await rm(path.join(folder, name), { recursive: true });
}
