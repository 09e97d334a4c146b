import { open, type FileHandle } from 'node:fs/promises';
import { SynodError } from '@synod/runtime';
import { type DigestCheck, EtcdFile } from './etcd-file';
import { FirstSnapshotSource } from '../migrations';
import type { SnapshotSource } from '../snapshot-source';

/**
 * Opens a snapshot file of etcd, or of any release of Synod.
 * @throws {SynodError} `not-found`, `invalid-argument`, `corrupt`
 */
export async function openSnapshot(path: string, digest: DigestCheck): Promise<SnapshotSource> {
  let file: FileHandle;
  try {
    file = await open(path, 'r');
  } catch (cause) {
    throw new SynodError('not-found', `${path} cannot be read: ${(cause as Error).message}`, { cause });
  }
  try {
    return (await FirstSnapshotSource.open(path, file)) ?? (await EtcdFile.open(path, file, digest));
  } catch (error) {
    await file.close();
    throw error;
  }
}
