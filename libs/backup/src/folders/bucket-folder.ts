import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { S3Files } from '@synod/files';
import { type BackupFolder, type Contents, isInRange, type ListedFile, type NameRange, PIECE_BYTES } from '../files';

/** Folder of a backup in S3. An object appears, whole and durable, when its upload ends. So writing needs no right to delete. */
export class BucketFolder implements BackupFolder {
  /** @param url `s3://bucket/folder`, without a slash at the end */
  constructor(
    private readonly s3: S3Files,
    private readonly url: string,
  ) {}

  async list(range: NameRange): Promise<ListedFile[]> {
    const { prefix = '', after, before, limit = Infinity } = range;
    const files: ListedFile[] = [];
    for await (const page of this.s3.listAfter(this.url, prefix, after)) {
      const listed = page.map(({ name, info }) => ({ name: name.toString(), bytes: info?.size ?? 0 }));
      files.push(...listed.filter(({ name }) => isInRange(name, range)));
      if (files.length >= limit || (before !== undefined && listed.some(({ name }) => name >= before))) break;
    }
    return files.toSorted((a, b) => (a.name < b.name ? -1 : 1)).slice(0, limit);
  }

  async read(name: string): Promise<Buffer> {
    const bytes = await this.s3.get(this.urlOf(name));
    if (bytes === undefined) throw missing(name);
    return bytes;
  }

  async *stream(name: string): AsyncGenerator<Buffer> {
    const info = await this.s3.stat(this.urlOf(name));
    if (info?.kind !== 'file') throw missing(name);
    const source = await this.s3.open(this.urlOf(name), info.stamp);
    try {
      for (let offset = 0; offset < source.size; offset += PIECE_BYTES)
        yield await source.slice(offset, offset + PIECE_BYTES);
    } finally {
      source.close();
    }
  }

  async write(name: string, contents: Contents): Promise<void> {
    if (Buffer.isBuffer(contents)) return this.s3.put(this.urlOf(name), contents);
    const sink = this.s3.create(this.urlOf(name), path.join(tmpdir(), `synod-upload-${randomUUID()}`));
    try {
      for await (const piece of contents) sink.write(piece);
      await sink.finish();
    } finally {
      sink.close();
    }
  }

  remove(name: string): Promise<void> {
    return this.s3.remove([this.urlOf(name)]);
  }

  private urlOf(name: string): string {
    return `${this.url}/${name}`;
  }
}

function missing(name: string): Error {
  return Object.assign(new Error(`${name} is missing`), { code: 'ENOENT' });
}
