import { type BackupFolder, BadFile, MissingFile } from './files';
import { type Manifest, MANIFEST_FILE, readManifest } from './manifest';
import { readParts } from './part';
import type { OnProgress } from './progress';
import { readSnapshot, SNAPSHOT_FILE } from './snapshot-file';

/**
 * Reads a whole backup and checks all checksums.
 * @throws {BadFile} if the backup is incomplete or damaged
 */
export async function verifyBackup(folder: BackupFolder, onProgress?: OnProgress): Promise<Manifest> {
  const manifest = await readManifest(folder);
  await verifyFiles(folder, manifest, onProgress);
  return manifest;
}

export async function verifyFiles(
  folder: BackupFolder,
  { parts, coordination }: Manifest,
  onProgress?: OnProgress,
): Promise<void> {
  await drain(readParts(folder, parts, onProgress));
  if (coordination !== undefined) await drain(readSnapshot(folder, coordination));
}

/** Compares a listing with the manifest, and reads no file. @throws {BadFile} if a file is missing or has a wrong size */
export async function checkSizes(folder: BackupFolder, { parts, coordination }: Manifest): Promise<void> {
  const sizes = new Map((await folder.list({})).map(({ name, bytes }) => [name, bytes]));
  if (!sizes.has(MANIFEST_FILE)) throw new MissingFile(MANIFEST_FILE);
  const snapshots = coordination === undefined ? [] : [{ file: SNAPSHOT_FILE, ...coordination }];
  for (const { file, bytes } of [...parts, ...snapshots]) {
    const size = sizes.get(file);
    if (size === undefined) throw new MissingFile(file);
    if (size !== bytes) throw new BadFile(file, `has ${size} bytes instead of ${bytes}`);
  }
}

async function drain(pieces: AsyncIterator<unknown>): Promise<void> {
  while ((await pieces.next()).done !== true);
}
