import path from 'node:path';
import { openDisk, systemClock, systemCompression, systemTimers } from '@synod/runtime';
import type { TableStoreOptions } from '@synod/table-engine';

/** Folder of the write-ahead log inside a storage node's data folder. */
export const WAL_FOLDER = 'wal';
/** Folder of the store inside a storage node's data folder. */
export const TABLES_FOLDER = 'tables';

/** Returns the options that open the store of a data folder. */
export function tablesIn(dataFolder: string): TableStoreOptions {
  const location = path.join(dataFolder, TABLES_FOLDER);
  return {
    disk: openDisk(dataFolder),
    timers: systemTimers,
    clock: systemClock,
    compression: systemCompression,
    folder: TABLES_FOLDER,
    location,
  };
}
