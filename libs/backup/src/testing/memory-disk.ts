import { type Disk, type DiskFile, diskNameParts, type OpenOptions } from '@synod/runtime';

/** In-memory disk without subfolders, for tests. A write replaces the end of its file. */
export class MemoryDisk implements Disk {
  readonly files = new Map<string, Buffer>();

  async open(name: string, { create = false }: OpenOptions = {}): Promise<DiskFile> {
    diskNameParts(name);
    if (!create && !this.files.has(name)) throw Object.assign(new Error(`${name} is missing`), { code: 'ENOENT' });
    let contents = this.contentsOf(name);
    const replace = (bytes: Buffer): void => {
      contents = bytes;
      this.files.set(name, bytes);
    };
    return {
      size: async () => contents.length,
      read: async (offset, length) => contents.subarray(offset, offset + length),
      readInto: (offset, target) => contents.subarray(offset).copy(target),
      write: async (offset, bytes) => replace(Buffer.concat([contents.subarray(0, offset), bytes])),
      truncate: async (size) => replace(contents.subarray(0, size)),
      sync: async () => undefined,
      close: async () => undefined,
    };
  }

  private contentsOf(name: string): Buffer {
    return this.files.get(name) ?? Buffer.alloc(0);
  }

  async list(): Promise<string[]> {
    return [...this.files.keys()].sort();
  }

  async remove(name: string): Promise<void> {
    this.files.delete(name);
  }

  async rename(from: string, to: string): Promise<void> {
    this.files.set(to, this.contentsOf(from));
    this.files.delete(from);
  }

  async makeFolder(): Promise<void> {}

  async syncDirectory(): Promise<void> {}
}
