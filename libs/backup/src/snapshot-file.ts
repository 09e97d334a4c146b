import { createHash } from 'node:crypto';
import { type BackupFolder, BadFile, unreadable } from './files';

/** Entry of the manifest for the snapshot of the coordination service, which holds its keys, users and roles. */
export interface SavedSnapshot {
  readonly bytes: number;
  readonly sha256: string;
}

/** Name of the snapshot in a backup. The file is an ordinary snapshot, so `synod snapshot restore` and etcd read it too. */
export const SNAPSHOT_FILE = 'coordination.snapshot';

export async function writeSnapshot(
  folder: BackupFolder,
  pieces: AsyncIterable<Buffer> | Iterable<Buffer>,
): Promise<SavedSnapshot> {
  const hash = createHash('sha256');
  let bytes = 0;
  async function* measured(): AsyncGenerator<Buffer> {
    for await (const piece of pieces) {
      hash.update(piece);
      bytes += piece.length;
      yield piece;
    }
  }
  await folder.write(SNAPSHOT_FILE, measured());
  return { bytes, sha256: hash.digest('hex') };
}

/** Yields the snapshot of a backup. @throws {BadFile} at the latest after the last piece */
export async function* readSnapshot(folder: BackupFolder, { bytes, sha256 }: SavedSnapshot): AsyncGenerator<Buffer> {
  const hash = createHash('sha256');
  let size = 0;
  try {
    for await (const piece of folder.stream(SNAPSHOT_FILE)) {
      hash.update(piece);
      size += piece.length;
      yield piece;
    }
  } catch (error) {
    throw unreadable(SNAPSHOT_FILE, error);
  }
  if (size !== bytes) throw new BadFile(SNAPSHOT_FILE, `has ${size} bytes instead of ${bytes}`);
  if (hash.digest('hex') !== sha256) throw new BadFile(SNAPSHOT_FILE, 'has a wrong checksum');
}
