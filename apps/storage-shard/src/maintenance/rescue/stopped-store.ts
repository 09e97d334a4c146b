import { existsSync } from 'node:fs';
import { chmod, cp, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { FORMATS, type PointStore, silentLog } from '@synod/runtime';
import { TableStore } from '@synod/store';
import { convertStore, LEVEL_FOLDER, LMDB_FOLDER } from '../older-formats/convert-store';
import { tablesIn } from '../folders';

/**
 * Opens the store in the data folder of a stopped node. Never changes the folder, which may be read-only. Transactions stay in memory.
 * A store of an older format is converted in the system's temporary folder first, and `close` removes that copy.
 *
 * A read returns the right answer or throws `corrupt`.
 * @param format format of the data folder
 * @throws {SynodError} `corrupt` if the store is missing or damaged
 */
export async function openStoppedStore(dataFolder: string, format: number): Promise<PointStore> {
  if (format === FORMATS.storageFolder) return TableStore.open({ ...tablesIn(dataFolder), mode: 'read-only' });
  const scratch = await mkdtemp(path.join(tmpdir(), 'synod-stopped-'));
  const discard = (): Promise<void> => rm(scratch, { recursive: true, force: true });
  try {
    const from = format === 1 ? await copyOfLmdb(dataFolder, scratch) : path.join(dataFolder, LEVEL_FOLDER);
    await convertStore(from, scratch, silentLog);
    const store = await TableStore.open(tablesIn(scratch));
    const close = store.close.bind(store);
    return Object.assign(store, { close: () => close().finally(discard) });
  } catch (error) {
    await discard();
    throw error;
  }
}

/** Copies an LMDB store, because LMDB writes to its folder even while it only reads. Returns the folder to read. */
async function copyOfLmdb(dataFolder: string, scratch: string): Promise<string> {
  const [from, to] = [path.join(dataFolder, LMDB_FOLDER), path.join(scratch, LMDB_FOLDER)];
  if (!existsSync(from)) return from;
  await cp(from, to, { recursive: true, dereference: true });
  await chmod(to, 0o700);
  for (const name of await readdir(to)) await chmod(path.join(to, name), 0o600);
  return to;
}
