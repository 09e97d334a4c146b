import { SynodError } from '@synod/runtime';
import type { BackupFolder } from '../files';
import type { OnProgress } from '../progress';
import { verifyBackup } from '../verify';
import { Catalog, type Full, inFull } from './catalog';
import { readSegment } from './segment';

/** Verifies one full backup of a followed folder. */
export async function verifyFull({ prefix, folder }: Full, onProgress?: OnProgress): Promise<void> {
  await verifyBackup(folder, onProgress).catch((error: unknown) => {
    throw error instanceof SynodError ? inFull(prefix, error) : error;
  });
}

/**
 * Reads all files of a followed folder, and checks their checksums. A missing segment is no error; it shows as a gap between windows.
 * @throws {SynodError} `corrupt` if a file is damaged
 */
export async function verifyFollowed(folder: BackupFolder, onProgress?: OnProgress): Promise<Catalog> {
  const catalog = await Catalog.read(folder);
  const { damage, fulls, segments } = catalog;
  if (damage[0] !== undefined) throw damage[0];
  for (const full of fulls) await verifyFull(full, onProgress);
  for (const [index, segment] of segments.entries()) {
    onProgress?.({ phase: 'reading', fraction: index / segments.length });
    await readSegment(folder, segment);
  }
  return catalog;
}
