import { createHash } from 'node:crypto';
import { type BackupFolder, damaged, openIfPresent } from './files';

/** Entry of the manifest for the snapshot of the coordination service, which holds its keys, users and roles. */
export interface SavedSnapshot {
  readonly bytes: number;
  readonly sha256: string;
}

/** Name of the snapshot in a backup. The file is an ordinary snapshot, so `synod snapshot restore` and etcd read it too. */
const FILE = 'coordination.snapshot';
const PIECE_BYTES = 8 << 20;

export async function writeSnapshot(
  folder: BackupFolder,
  pieces: AsyncIterable<Buffer> | Iterable<Buffer>,
): Promise<SavedSnapshot> {
  const file = await folder.open(FILE, { create: true });
  try {
    const hash = createHash('sha256');
    let bytes = 0;
    for await (const piece of pieces) {
      await file.write(bytes, piece);
      hash.update(piece);
      bytes += piece.length;
    }
    await file.sync();
    return { bytes, sha256: hash.digest('hex') };
  } finally {
    await file.close();
  }
}

/** Yields the snapshot of a backup. @throws {SynodError} `corrupt`, at the latest after the last piece */
export async function* readSnapshot(folder: BackupFolder, { bytes, sha256 }: SavedSnapshot): AsyncGenerator<Buffer> {
  const file = await openIfPresent(folder, FILE);
  if (file === undefined) throw damaged(`${FILE} is missing`);
  try {
    const size = await file.size();
    if (size !== bytes) throw damaged(`${FILE} has ${size} bytes instead of ${bytes}`);
    const hash = createHash('sha256');
    for (let offset = 0; offset < size; offset += PIECE_BYTES) {
      const piece = await file.read(offset, Math.min(PIECE_BYTES, size - offset));
      hash.update(piece);
      yield piece;
    }
    if (hash.digest('hex') !== sha256) throw damaged(`${FILE} has a wrong checksum`);
  } finally {
    await file.close();
  }
}
