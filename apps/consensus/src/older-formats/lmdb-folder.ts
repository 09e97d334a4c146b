import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { type Log, silentLog, type Store, SynodError } from '@synod/runtime';
import { DataFolder, emptyFolder } from '@synod/service-kit';
import { copyToTables, LMDB_FILE, type LmdbSource, readLmdb, TableStore, writeLmdb } from '@synod/store';
import { DATA_FOLDER, TABLES_FOLDER } from '../data-format';
import { ALL_ROWS, tablesIn } from '../tables-folder';

/** Format of the data folders whose store is an LMDB file. Their rows and their log are those of the present format. */
export const LMDB_FORMAT = 1;
export const LMDB_FOLDER = 'store';

/**
 * Converts a data folder with LMDB to tables. The old store stays until `VERSION` commits the copy, so an interrupted conversion starts
 * again.
 * @throws {SynodError} `corrupt` if the old store is damaged or missing; `outcome-unknown` if the disk has no room for the copy
 */
export async function convertFolder(data: DataFolder, log: Log): Promise<void> {
  const folder = path.join(data.folder, LMDB_FOLDER);
  if (data.version.format === LMDB_FORMAT) {
    await emptyFolder(path.join(data.folder, TABLES_FOLDER));
    // A restored folder has a store before its member has joined.
    if (data.version.clusterId !== undefined || existsSync(path.join(folder, LMDB_FILE))) {
      await convertStore({ folder }, data.folder, log);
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
    await emptyFolder(folder);
    if (data.version.clusterId !== undefined || existsSync(tables)) {
      const source = await TableStore.open({ ...tablesIn(data.folder), mode: 'read-only' });
      const snapshot = source.snapshot();
      try {
        await writeLmdb(folder, snapshot.range(ALL_ROWS));
      } finally {
        snapshot.release();
        await source.close();
      }
    }
    await data.recordFormat(LMDB_FORMAT);
    await emptyFolder(tables);
    return true;
  } finally {
    await data.release();
  }
}

/** Converts a stopped member's LMDB store to tables in the folder `scratch`, and opens them. Never changes the member's folder. */
export async function openConvertedCopy(dataFolder: string, scratch: string): Promise<Store> {
  await convertStore({ folder: path.join(dataFolder, LMDB_FOLDER), scratch }, scratch, silentLog);
  return TableStore.open(tablesIn(scratch));
}

async function convertStore(from: LmdbSource, dataFolder: string, log: Log): Promise<void> {
  const { folder } = from;
  if (!existsSync(path.join(folder, LMDB_FILE)))
    throw new SynodError('corrupt', `${folder} contains no store: the member applied nothing, or the file is lost`);
  log.info('converting the store to tables', { from: folder });
  await readLmdb(from, ({ ascending: rows, count }) =>
    copyToTables({ rows, share: (copied) => copied / count }, tablesIn(dataFolder), log),
  );
}
