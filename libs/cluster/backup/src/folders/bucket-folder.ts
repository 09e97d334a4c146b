import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { S3Files } from '@synod/files';
import type { OpenOptions } from '@synod/runtime';
import type { BackupFile, BackupFolder } from './files';

/** Folder of a backup in S3. An object is durable as soon as its upload ends. */
export class BucketFolder implements BackupFolder {
  /** @param url `s3://bucket/folder`, without a slash at the end */
  constructor(
    private readonly s3: S3Files,
    private readonly url: string,
  ) {}

  async open(name: string, { create = false }: OpenOptions = {}): Promise<BackupFile> {
    const file = `${this.url}/${name}`;
    if (create) {
      const sink = this.s3.create(file, path.join(tmpdir(), `synod-upload-${randomUUID()}`));
      // A backup writes each file once, from its start to its end.
      return {
        ...CLOSED,
        write: async (_, bytes) => sink.write(bytes),
        sync: () => sink.finish(),
        close: async () => sink.close(),
      };
    }
    const info = await this.s3.stat(file);
    if (info?.kind !== 'file') throw Object.assign(new Error(`${file} is missing`), { code: 'ENOENT' });
    const source = await this.s3.open(file, info.stamp);
    return {
      ...CLOSED,
      size: async () => source.size,
      read: (at, length) => source.slice(at, at + length),
      close: async () => source.close(),
    };
  }

  async list(): Promise<string[]> {
    return (await this.s3.list(this.url)).map(({ name }) => name.toString());
  }

  remove(name: string): Promise<void> {
    return this.s3.remove([`${this.url}/${name}`]);
  }

  /** Renames a small file. The new name appears at once, and the old one goes afterwards. */
  async rename(from: string, to: string): Promise<void> {
    await this.s3.copy(`${this.url}/${from}`, `${this.url}/${to}`, 0);
    await this.remove(from);
  }

  async syncDirectory(): Promise<void> {}
}

const refuse = (): Promise<never> => Promise.reject(new Error('an object is open either for reading or for writing'));
const CLOSED: Omit<BackupFile, 'close'> = { size: refuse, read: refuse, write: refuse, sync: refuse };
