import type { BackupFolder } from './files';
import { type Manifest, readManifest } from './manifest';
import { readPart } from './part';
import type { OnProgress } from './progress';
import { readSnapshot } from './snapshot-file';

/**
 * Reads a whole backup and checks all checksums.
 * @throws {SynodError} `corrupt` if the backup is incomplete or damaged
 */
export async function verifyBackup(folder: BackupFolder, onProgress?: OnProgress): Promise<Manifest> {
  const manifest = await readManifest(folder);
  for (const [index, part] of manifest.parts.entries()) {
    onProgress?.({ phase: 'verifying', fraction: index / manifest.parts.length });
    await readPart(folder, part);
  }
  if (manifest.coordination !== undefined) {
    const pieces = readSnapshot(folder, manifest.coordination);
    while ((await pieces.next()).done !== true);
  }
  return manifest;
}
