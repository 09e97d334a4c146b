import { constants, fdatasync, fsync } from 'node:fs';
import { mkdir, open, readdir, rename, unlink, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Disk, DiskFile, OpenOptions } from './disk';
import { diskFolderParts, diskNameParts } from './disk-name';
import { FilePool, fillFrom } from './pooled-file';
import { PRIVATE_FILE, PRIVATE_FOLDER } from './private-files';

/** Pool of all disks, because the limit on open files belongs to the process. */
let pool: FilePool | undefined;

/**
 * Returns a `Disk` for a folder of the operating system. The folder need not exist yet; `makeFolder('')` creates it. Another process can
 * use the same folder at the same time, unless `lockFolder` is called. New files and folders are private.
 */
export function openDisk(folder: string): Disk {
  const file = (name: string): string => join(folder, ...diskNameParts(name));
  const inside = (name: string): string => join(folder, ...diskFolderParts(name));
  return {
    open: async (name, options = {}) => {
      if (options.readOnly === true && options.pooled === true) return (pool ??= new FilePool()).open(file(name));
      const handle = await (options.readOnly === true ? open(file(name), 'r') : openForBoth(file(name), options));
      return new SystemFile(handle, options.durable === true && !HAS_DURABLE_WRITES);
    },
    list: async (name) => namesIn(inside(name)),
    makeFolder: async (name) => void (await mkdir(inside(name), PRIVATE_FOLDER)),
    remove: async (name) => unlink(file(name)),
    rename: async (from, to) => rename(file(from), file(to)),
    syncDirectory: async (name) => syncFolder(inside(name)),
  };
}

/** True if data written with O_DSYNC is durable when the write returns. Only Linux guarantees this. */
const HAS_DURABLE_WRITES = process.platform === 'linux';

async function openForBoth(path: string, { create = false, durable = false }: OpenOptions): Promise<FileHandle> {
  const flags = constants.O_RDWR | (durable && HAS_DURABLE_WRITES ? constants.O_DSYNC : 0);
  try {
    return await open(path, flags);
  } catch (error) {
    if (!create || !isMissing(error)) throw error;
  }
  return open(path, flags | constants.O_CREAT | constants.O_EXCL, PRIVATE_FILE.mode);
}

async function namesIn(path: string): Promise<string[]> {
  try {
    const names = await readdir(path);
    return names.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  } catch (error) {
    if (isMissing(error)) return [];
    throw error;
  }
}

/** Syncs an open file. Uses its descriptor, because the handles of Yarn's Plug'n'Play have no working `sync` and `datasync`. */
export function syncFile({ fd }: FileHandle): Promise<void> {
  return promisify(fsync)(fd);
}

/** Syncs a folder, so that its directory entries are durable. */
export async function syncFolder(path: string): Promise<void> {
  // Windows refuses the call. No node runs there, but local jobs and backups write files too.
  if (process.platform === 'win32') return;
  const handle = await open(path, 'r');
  try {
    await syncFile(handle);
  } finally {
    await handle.close();
  }
}

function syncData(fd: number): Promise<void> {
  return promisify(fdatasync)(fd);
}

function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT';
}

class SystemFile implements DiskFile {
  /** Syncs that use the descriptor. If it were closed, its number could come to mean another file. */
  private readonly syncs = new Set<Promise<void>>();

  constructor(
    private readonly handle: FileHandle,
    private readonly syncsWrites: boolean,
  ) {}

  async size(): Promise<number> {
    return (await this.handle.stat()).size;
  }

  async read(offset: number, length: number): Promise<Buffer> {
    const buffer = Buffer.allocUnsafe(length);
    let filled = 0;
    while (filled < length) {
      const { bytesRead } = await this.handle.read(buffer, filled, length - filled, offset + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return buffer.subarray(0, filled);
  }

  readInto(offset: number, target: Uint8Array): number {
    return fillFrom(this.handle.fd, offset, target);
  }

  async write(offset: number, bytes: Uint8Array): Promise<void> {
    let written = 0;
    while (written < bytes.length) {
      const { bytesWritten } = await this.handle.write(bytes, written, bytes.length - written, offset + written);
      written += bytesWritten;
    }
    if (this.syncsWrites) await this.sync();
  }

  truncate(size: number): Promise<void> {
    return this.handle.truncate(size);
  }

  sync(): Promise<void> {
    const sync: Promise<void> = syncData(this.handle.fd).finally(() => this.syncs.delete(sync));
    this.syncs.add(sync);
    return sync;
  }

  async close(): Promise<void> {
    while (this.syncs.size > 0) await Promise.allSettled(this.syncs);
    return this.handle.close();
  }
}
