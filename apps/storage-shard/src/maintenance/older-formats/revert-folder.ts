import path from 'node:path';
import { FORMATS, OLDEST_FORMATS, openDisk, STORE_KEY_BYTES_MAX, SynodError, withSnapshot } from '@synod/runtime';
import { createFolder, DataFolder, emptyFolder } from '@synod/service-kit';
import { TableStore } from '@synod/store';
import { TABLES_FOLDER, TABLES_FORMAT, tablesIn } from '../folders';
import { LEVEL_FOLDER } from './convert-store';
import { writeLevelDb } from './leveldb/level-writer';

/** First format with LevelDB. Release 0.2.0 opens it, and raises the number by itself. */
const LEVEL_FORMAT = 2;
/** Newest store version that a release with LevelDB supports. */
const LEVEL_STORE_VERSION = 3;
const ALL_ROWS = { start: Buffer.alloc(0), end: Buffer.alloc(STORE_KEY_BYTES_MAX + 1, 0xff) };

/**
 * Converts the data folder of a stopped storage node back to LevelDB, so that release 0.2.0 opens it. The tables stay unchanged until
 * `VERSION` commits the copy.
 * @returns false if the folder has an older format already
 * @throws {SynodError} `failed-precondition` if the folder is in use or the upgrade is finalized; `corrupt` if the store is damaged
 */
export async function revertFolder(folder: string): Promise<boolean> {
  const formats = { format: FORMATS.storageFolder, oldestFormat: OLDEST_FORMATS.storageFolder };
  const data = await DataFolder.openReadOnly({ folder, service: 'storage-shard', ...formats });
  try {
    const { format, storeVersion = 1 } = data.version;
    if (format < TABLES_FORMAT) return false;
    if (storeVersion > LEVEL_STORE_VERSION) {
      const reason = `its cluster uses store version ${storeVersion}, which 0.2.0 does not support; later releases need no revert`;
      throw new SynodError('failed-precondition', `${data.folder} cannot be reverted: ${reason}`);
    }
    const level = path.join(data.folder, LEVEL_FOLDER);
    await createFolder(level);
    await emptyFolder(level);
    const store = await TableStore.open({ ...tablesIn(data.folder), mode: 'read-only' });
    await withSnapshot(store, (snapshot) => writeLevelDb(snapshot.range(ALL_ROWS), openDisk(level))).finally(() =>
      store.close(),
    );
    await data.recordFormat(LEVEL_FORMAT);
    await emptyFolder(path.join(data.folder, TABLES_FOLDER));
    return true;
  } finally {
    await data.release();
  }
}
