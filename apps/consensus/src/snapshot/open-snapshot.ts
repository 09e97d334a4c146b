import { open, type FileHandle } from 'node:fs/promises';
import { SynodError } from '@synod/runtime';
import { type DigestCheck, EtcdFile } from './etcd-file';
import { FIRST_FORMAT_MAGIC, FirstFormatFile } from '../older-formats';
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
    const { buffer: start } = await file.read(Buffer.alloc(FIRST_FORMAT_MAGIC.length), 0, FIRST_FORMAT_MAGIC.length, 0);
    return start.equals(FIRST_FORMAT_MAGIC)
      ? await FirstFormatFile.open(path, file)
      : await EtcdFile.open(path, file, digest);
  } catch (error) {
    await file.close();
    throw error;
  }
}
