import { closeSync, fstatSync, fsyncSync, openSync, readSync, type Stats, statSync, writeFileSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncFolder } from '@synod/runtime';
import { compareWithStamp, fileStamp, growingFileStamp, stampedSize } from './file-stamp';
import type { FileInfo, FileState, FileSystem, Path, Sink, Source } from './file-system';

/** Codes of the errors for a path that leads to nothing. */
const ABSENT = ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG'];

/** Files of this machine. Errors are those of `node:fs`. */
export const localFiles: FileSystem = {
  async stat(path) {
    const stats = await stat(path).catch(ignoreAbsence);
    return stats && { kind: kindOf(stats), size: stats.size, modifiedMs: stats.mtimeMs, stamp: fileStamp(stats) };
  },
  async list(folder, _signal, prefix = '') {
    const entries = await readdir(folder, { withFileTypes: true, encoding: 'buffer' });
    return entries
      .filter(({ name }) => prefix === '' || name.toString().startsWith(prefix))
      .map((entry) => ({ name: entry.name, kind: entry.isSymbolicLink() ? 'link' : kindOf(entry) }));
  },
  growingStamp: (path, { size, modifiedMs }) => growingFileStamp(path, { size, mtimeMs: modifiedMs }),
  open: async (path, stamp) => new LocalSource(openSync(path, 'r'), stamp),
  create: (path) => new LocalSink(path),
};

export function ignoreAbsence(error: NodeJS.ErrnoException): undefined {
  if (!ABSENT.includes(error.code ?? '')) throw error;
}

function kindOf(entry: Pick<Stats, 'isFile' | 'isDirectory'>): FileInfo['kind'] {
  return entry.isFile() ? 'file' : entry.isDirectory() ? 'folder' : 'other';
}

/** Local file. Reads are synchronous, because a detour through the thread pool costs more than a read from the page cache. */
class LocalSource implements Source {
  readonly size: number;

  constructor(
    private readonly file: number,
    private readonly stamp: string | undefined,
  ) {
    this.size = stamp ? stampedSize(stamp) : fstatSync(file).size;
  }

  async read(offset: number, into: Uint8Array): Promise<number> {
    const wanted = Math.min(into.length, this.size - offset);
    let filled = 0;
    while (filled < wanted) {
      const count = readSync(this.file, into, filled, wanted - filled, offset + filled);
      if (count === 0) break;
      filled += count;
    }
    return filled;
  }

  async slice(start: number, end: number): Promise<Buffer<ArrayBuffer>> {
    const bytes = Buffer.allocUnsafeSlow(Math.max(0, Math.min(end, this.size) - start));
    return bytes.subarray(0, await this.read(start, bytes));
  }

  state(): FileState {
    return this.stamp ? compareWithStamp(this.file, this.stamp) : 'intact';
  }

  close(): void {
    closeSync(this.file);
  }
}

class LocalSink implements Sink {
  private readonly file: number;

  constructor(private readonly path: Path) {
    // The file is no more open than its folder, which is private for scratch data.
    this.file = openSync(path, 'wx', 0o600 | (statSync(dirname(path.toString())).mode & 0o066));
  }

  write(bytes: Uint8Array): void {
    writeFileSync(this.file, bytes);
  }

  async finish(): Promise<void> {
    fsyncSync(this.file);
    await syncFolder(dirname(this.path.toString()));
  }

  close(): void {
    closeSync(this.file);
  }
}
