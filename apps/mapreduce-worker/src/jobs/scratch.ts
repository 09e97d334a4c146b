import { lstat, readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import type { Log } from '@synod/runtime';

/** Starts to remove a file or folder. A failure only costs space, so it is logged. */
export function removeInBackground(file: string, log: Log): void {
  rm(file, { recursive: true, force: true, maxRetries: 3 }).catch((error: unknown) =>
    log.warn('temporary files could not be removed', { file, error: String(error) }),
  );
}

/** Returns the size of a file, or of all files below a folder. A file that vanishes counts as empty. */
export async function sizeOf(file: string): Promise<number> {
  const stats = await lstat(file).catch(() => undefined);
  if (stats?.isDirectory() !== true) return stats?.size ?? 0;
  let size = 0;
  for (const name of await readdir(file).catch(() => [])) size += await sizeOf(path.join(file, name));
  return size;
}
