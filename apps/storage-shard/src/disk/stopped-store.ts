import { chmod, copyFile, mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type PointStore, SynodError } from '@synod/runtime';
import { LevelStore } from '@synod/store';

const LEVEL_FOLDER = 'level';

/**
 * Opens the store in the data folder of a stopped node. Never changes the folder, which may be read-only. Transactions go to scratch space
 * in the system's temporary folder, and `close` removes that space.
 *
 * A read returns the right answer or throws `corrupt`.
 * @throws {SynodError} `corrupt` if the store is missing or damaged
 */
export async function openStoppedStore(dataFolder: string): Promise<PointStore> {
  const scratch = await mkdtemp(path.join(tmpdir(), 'synod-stopped-'));
  const discard = (): Promise<void> => rm(scratch, { recursive: true, force: true });
  let store: LevelStore | undefined;
  try {
    const folder = path.join(scratch, LEVEL_FOLDER);
    await copyFiles(path.join(dataFolder, LEVEL_FOLDER), folder);
    store = await LevelStore.open({ folder });
    // LevelDB's reads verify no block checksum, so a damaged key would look absent.
    await store.scrub(async () => undefined);
  } catch (error) {
    await store?.close().catch(() => undefined);
    await discard();
    throw error;
  }
  const close = store.close.bind(store);
  return Object.assign(store, { close: () => close().finally(discard) });
}

async function copyFiles(from: string, to: string): Promise<void> {
  const entries = await readdir(from, { withFileTypes: true }).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ENOENT' ? new SynodError('corrupt', `${from} is missing`) : error;
  });
  await mkdir(to);
  for (const { name } of entries.filter((entry) => !entry.isDirectory())) {
    await copyFile(path.join(from, name), path.join(to, name));
    await chmod(path.join(to, name), 0o600);
  }
}
