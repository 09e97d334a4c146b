import type { Disk } from '@synod/runtime';
import { type Manifest, readManifest } from './manifest';
import { readPart } from './part';
import type { OnProgress } from './progress';

/**
 * Reads a whole backup and checks all checksums.
 * @throws {SynodError} `corrupt` if the backup is incomplete or damaged
 */
export async function verifyBackup(folder: Disk, onProgress?: OnProgress): Promise<Manifest> {
  const manifest = await readManifest(folder);
  for (const [index, part] of manifest.parts.entries()) {
    onProgress?.({ phase: 'verifying', fraction: index / manifest.parts.length });
    await readPart(folder, part);
  }
  return manifest;
}
