import type { Disk, DiskFile, OpenOptions } from '@synod/runtime';

/** In-memory folder without subfolders, for tests. Files are read and written only as a whole. */
export class MemoryFolder implements Disk {
  readonly files = new Map<string, Buffer>();

  async open(name: string, { create = false }: OpenOptions = {}): Promise<DiskFile> {
    if (!create && !this.files.has(name)) throw Object.assign(new Error(`${name} is missing`), { code: 'ENOENT' });
    return {
      size: async () => this.contentsOf(name).length,
      read: async () => this.contentsOf(name),
      readInto: (offset, target) => this.contentsOf(name).subarray(offset).copy(target),
      write: async (_, bytes) => void this.files.set(name, Buffer.from(bytes)),
      truncate: async (size) => void this.files.set(name, this.contentsOf(name).subarray(0, size)),
      sync: async () => undefined,
      close: async () => undefined,
    };
  }

  contentsOf(name: string): Buffer {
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
