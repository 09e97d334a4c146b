import type { FileSystem } from '@synod/files';
import { SynodError } from '@synod/runtime';
import { Manifests } from '../manifest/manifests';
import { folderAndName, isPartitionPath, isPartName } from '../manifest/part-names';

/** One file of a job's output folder. */
export interface ResultFile {
  /** Path of the file in the folder, such as `part-00000.csv` or `year=2026/part-00001.csv`. */
  readonly name: string;
  readonly size: number;
  /** Yields the bytes as they are stored. */
  stream(): AsyncIterable<Uint8Array>;
}

const PIECE_BYTES = 256 * 1024;

/** Returns the committed parts of an output folder, in order. @throws {SynodError} `not-found` if there is no such folder */
export async function resultFiles(fileSystem: FileSystem, folder: string, signal?: AbortSignal): Promise<ResultFile[]> {
  if ((await fileSystem.stat(folder))?.kind !== 'folder')
    throw new SynodError('not-found', `there is no folder ${folder}; it was removed, or this machine does not see it`);
  const manifests = new Manifests(fileSystem);
  const files: ResultFile[] = [];
  const partitions = [''];
  for (const partition of partitions) {
    const path = Buffer.from(`${folder}/${partition}`);
    for (const entry of await manifests.committed(path, await fileSystem.list(path, signal))) {
      const name = partition + entry.name.toString();
      if (entry.kind === 'folder' && isPartitionPath(`${name}/`)) partitions.push(`${name}/`);
      if (!isPartName(entry.name.toString())) continue;
      const file = `${folder}/${name}`;
      const info = entry.info ?? (await fileSystem.stat(file));
      if (info === undefined) throw new SynodError('not-found', `${file} has vanished`);
      files.push({ name, size: info.size, stream: () => piecesOf(fileSystem, file, info.stamp) });
    }
  }
  return files.sort((a, b) => numberOf(a) - numberOf(b));
}

function numberOf({ name }: ResultFile): number {
  return parseInt(folderAndName(name)[1].slice('part-'.length), 10);
}

async function* piecesOf(fileSystem: FileSystem, file: string, stamp: string): AsyncGenerator<Uint8Array> {
  const source = await fileSystem.open(file, stamp);
  try {
    for (let offset = 0; offset < source.size; offset += PIECE_BYTES) {
      const piece = Buffer.allocUnsafe(Math.min(PIECE_BYTES, source.size - offset));
      if ((await source.read(offset, piece, source.size)) < piece.length || source.state() !== 'intact')
        throw new SynodError('failed-precondition', `${file} changed while it was read`);
      yield piece;
    }
  } finally {
    source.close();
  }
}
