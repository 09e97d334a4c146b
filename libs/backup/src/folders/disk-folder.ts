import type { Disk } from '@synod/runtime';
import {
  type BackupFolder,
  type Contents,
  isInRange,
  isMissing,
  type ListedFile,
  type NameRange,
  PIECE_BYTES,
  UNFINISHED,
} from '../files';
import { inWorkers } from '../workers';

const PARALLEL_SIZES = 16;

/** Folder of a backup on a disk. */
export class DiskFolder implements BackupFolder {
  /** @param writer part of the temporary names, which keeps two processes from writing into one file */
  constructor(
    private readonly disk: Disk,
    private readonly writer: string = 'new',
  ) {}

  async list(range: NameRange): Promise<ListedFile[]> {
    const files = (await this.namesIn(range)).map((name) => ({ name, bytes: 0 }));
    await inWorkers(files.values(), PARALLEL_SIZES, async (file) => {
      // One bad file must not fail the listing. The reader of that file gets the error.
      file.bytes = await this.sizeOf(file.name).catch(() => 0);
    });
    return files;
  }

  async read(name: string): Promise<Buffer> {
    const file = await this.disk.open(name, { readOnly: true });
    try {
      return await file.read(0, await file.size());
    } finally {
      await file.close();
    }
  }

  async *stream(name: string): AsyncGenerator<Buffer> {
    const file = await this.disk.open(name, { readOnly: true });
    try {
      const size = await file.size();
      for (let offset = 0; offset < size; offset += PIECE_BYTES)
        yield await file.read(offset, Math.min(PIECE_BYTES, size - offset));
    } finally {
      await file.close();
    }
  }

  async write(name: string, contents: Contents): Promise<void> {
    const temporary = `${name}.${this.writer}${UNFINISHED}`;
    try {
      await this.fill(temporary, contents);
      await this.disk.rename(temporary, name);
    } catch (error) {
      // On a full volume, each try would otherwise leave a file.
      await Promise.allSettled([this.disk.remove(temporary)]);
      throw error;
    }
    await this.disk.syncDirectory('');
  }

  async remove(name: string): Promise<void> {
    await this.disk.remove(name).catch((error: unknown) => {
      if (!isMissing(error)) throw error;
    });
  }

  protected async namesIn(range: NameRange): Promise<string[]> {
    return (await this.disk.list('')).filter((name) => isInRange(name, range)).slice(0, range.limit);
  }

  protected async sizeOf(name: string): Promise<number> {
    const file = await this.disk.open(name, { readOnly: true });
    return file.size().finally(() => file.close());
  }

  private async fill(name: string, contents: Contents): Promise<void> {
    const file = await this.disk.open(name, { create: true });
    try {
      let offset = 0;
      for await (const piece of Buffer.isBuffer(contents) ? [contents] : contents) {
        await file.write(offset, piece);
        offset += piece.length;
      }
      await file.sync();
    } finally {
      await file.close();
    }
  }
}
