import { closeSync, existsSync, fstat, open, openSync, read, readFileSync, readSync } from 'node:fs';
import { promisify } from 'node:util';
import type { DiskFile } from './disk';

const readAt = promisify(read);
const LIMITS = '/proc/self/limits';
/** Limit on open files that is assumed outside Linux. */
const ASSUMED_LIMIT = 4_096;
/** Share of the process's limit that a pool takes. Connections and logs need the rest. */
const POOL_SHARE = 1 / 4;

/** Read-only files that share a bounded number of descriptors. A file that has lost its descriptor is opened again by its next read. */
export class FilePool {
  /** Files that have a descriptor, in the order in which they got it. */
  readonly holders = new Set<PooledFile>();

  constructor(private readonly descriptorsMax = POOL_SHARE * openFilesLimit()) {}

  async open(path: string): Promise<DiskFile> {
    const file = new PooledFile(this, path, await promisify(open)(path, 'r'));
    this.admit(file);
    return file;
  }

  admit(file: PooledFile): void {
    for (const oldest of this.holders) {
      if (this.holders.size < this.descriptorsMax) break;
      oldest.giveUpDescriptor();
    }
    this.holders.add(file);
  }
}

class PooledFile implements DiskFile {
  /** Number of calls that use the descriptor on another thread. If it were closed, its number could come to mean another file. */
  private callsInflight = 0;
  private isClosed = false;

  constructor(
    private readonly pool: FilePool,
    private readonly path: string,
    private fd: number | undefined,
  ) {}

  size(): Promise<number> {
    return this.inThread(async (fd) => (await promisify(fstat)(fd)).size);
  }

  read(offset: number, length: number): Promise<Buffer> {
    return this.inThread(async (fd) => {
      const buffer = Buffer.allocUnsafe(length);
      let filled = 0;
      for (let count = -1; filled < length && count !== 0; filled += count)
        count = (await readAt(fd, buffer, filled, length - filled, offset + filled)).bytesRead;
      return buffer.subarray(0, filled);
    });
  }

  readInto(offset: number, target: Uint8Array): number {
    return fillFrom(this.descriptor(), offset, target);
  }

  write(): Promise<void> {
    return Promise.reject(this.badDescriptor());
  }

  truncate(): Promise<void> {
    return Promise.reject(this.badDescriptor());
  }

  async sync(): Promise<void> {}

  async close(): Promise<void> {
    this.isClosed = true;
    this.giveUpDescriptor();
  }

  giveUpDescriptor(): void {
    const { fd } = this;
    if (fd === undefined || this.callsInflight > 0) return;
    this.fd = undefined;
    this.pool.holders.delete(this);
    closeSync(fd);
  }

  private descriptor(): number {
    if (this.isClosed) throw this.badDescriptor();
    if (this.fd === undefined) {
      this.fd = openSync(this.path, 'r');
      this.pool.admit(this);
    }
    return this.fd;
  }

  private async inThread<T>(call: (fd: number) => Promise<T>): Promise<T> {
    const fd = this.descriptor();
    this.callsInflight++;
    try {
      return await call(fd);
    } finally {
      this.callsInflight--;
      if (this.isClosed) this.giveUpDescriptor();
    }
  }

  private badDescriptor(): Error {
    return Object.assign(new Error(`EBADF: ${this.path} is closed or read-only`), { code: 'EBADF' });
  }
}

/** Reads like `DiskFile.readInto`. */
export function fillFrom(fd: number, offset: number, target: Uint8Array): number {
  let filled = 0;
  for (let count = -1; filled < target.length && count !== 0; filled += count)
    count = readSync(fd, target, filled, target.length - filled, offset + filled);
  return filled;
}

/** Returns the number of descriptors that this process may have. */
export function openFilesLimit(): number {
  const limits = existsSync(LIMITS) ? readFileSync(LIMITS, 'utf8') : '';
  return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? ASSUMED_LIMIT);
}
