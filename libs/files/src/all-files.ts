import { SynodError } from '@synod/runtime';
import type { Entry, FileInfo, FileSystem, Path, Sink, Source } from './file-system';
import { localFiles } from './local-files';
import { isS3 } from './places';
import { s3AccessOf } from './s3/access';
import type { Patience } from './s3/requests';
import { S3Files } from './s3/s3-files';

/** Local files and S3 together. The start of a path selects the place. */
export class AllFiles implements FileSystem {
  constructor(readonly s3: S3Files) {}

  async stat(path: Path): Promise<FileInfo | undefined> {
    return this.placeOf(path).stat(path);
  }

  async list(folder: Path, signal?: AbortSignal, prefix?: string): Promise<Entry[]> {
    return this.placeOf(folder).list(folder, signal, prefix);
  }

  listBelow(folder: Path, prefix: string, signal?: AbortSignal): AsyncIterable<Entry[]> | undefined {
    return this.placeOf(folder).listBelow?.(folder, prefix, signal);
  }

  async growingStamp(path: Path, info: FileInfo): Promise<string> {
    return this.placeOf(path).growingStamp(path, info);
  }

  async open(path: Path, stamp?: string): Promise<Source> {
    return this.placeOf(path).open(path, stamp);
  }

  create(path: Path, spool: string): Sink {
    return this.placeOf(path).create(path, spool);
  }

  private placeOf(path: Path): FileSystem {
    if (isS3(path)) return this.s3;
    if (path.toString().startsWith('/')) return localFiles;
    throw new SynodError('invalid-argument', `${path.toString()} is neither an absolute path nor an s3:// URL`);
  }
}

/** Returns the files that a process with these variables can reach. Reads the settings of S3 only when they are needed. */
export function filesOf(env: Readonly<Record<string, string | undefined>>, patience?: Patience): AllFiles {
  return new AllFiles(new S3Files(s3AccessOf(env), patience));
}

/** Returns the whole content of a small file. */
export async function readWhole(fileSystem: FileSystem, path: Path, stamp?: string): Promise<Buffer> {
  const source = await fileSystem.open(path, stamp);
  try {
    return await source.slice(0, source.size);
  } finally {
    source.close();
  }
}
