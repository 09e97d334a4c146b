import { open } from 'node:fs/promises';

/** Syncs a folder, so that its directory entries are durable. */
export async function syncFolder(folder: string): Promise<void> {
  const directory = await open(folder, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
