import type { Disk } from '@synod/runtime';

/** Wraps an empty disk, counts its bytes, and refuses a write beyond its capacity. It skips syncs, so it is not for tests of crashes. */
export class SmallDisk {
  readonly disk: Disk;
  capacityBytes = Infinity;
  usedBytes = 0;
  writtenBytes = 0;
  leastFreeBytes = Infinity;
  private readonly sizes = new Map<string, number>();

  constructor(inner: Disk) {
    this.disk = {
      list: (folder) => inner.list(folder),
      makeFolder: (folder) => inner.makeFolder(folder),
      rename: (from, to) => inner.rename(from, to),
      open: async (name, options) => {
        const file = await inner.open(name, options);
        const write = file.write.bind(file);
        file.write = async (offset, bytes) => {
          this.resize(name, Math.max(this.sizes.get(name) ?? 0, offset + bytes.length));
          if (name.endsWith('.table')) this.writtenBytes += bytes.length;
          await write(offset, bytes);
        };
        file.sync = () => Promise.resolve();
        return file;
      },
      syncDirectory: () => Promise.resolve(),
      remove: (name) => inner.remove(name).then(() => this.resize(name, 0)),
    };
  }

  readonly freeBytes = async (): Promise<number> => this.capacityBytes - this.usedBytes;

  private resize(name: string, size: number): void {
    const usedBytes = this.usedBytes + size - (this.sizes.get(name) ?? 0);
    if (usedBytes > Math.max(this.usedBytes, this.capacityBytes))
      throw Object.assign(new Error(`ENOSPC: ${name}`), { code: 'ENOSPC' });
    this.sizes.set(name, size);
    this.usedBytes = usedBytes;
    this.leastFreeBytes = Math.min(this.leastFreeBytes, this.capacityBytes - usedBytes);
  }
}
