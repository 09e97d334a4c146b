import path from 'node:path';
import { openDisk, systemTimers } from '@synod/runtime';
import type { TableStoreOptions } from '@synod/table-engine';
import { TABLES_FOLDER } from './data-format';

/** Returns the options that open the store of a data folder. */
export function tablesIn(dataFolder: string): TableStoreOptions {
  const location = path.join(dataFolder, TABLES_FOLDER);
  return { disk: openDisk(dataFolder), timers: systemTimers, folder: TABLES_FOLDER, location };
}

/** Range of all rows of a member's store. */
export const ALL_ROWS = { start: Buffer.alloc(0), end: Buffer.of(0xff) };
