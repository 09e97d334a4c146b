import type { Change } from '@synod/messages';
import { ByteReader, type Disk } from '@synod/runtime';
import { decodeChanges } from './catalog/segment';
import type { BackupFolder } from './files';
import { DiskFolder } from './folders/disk-folder';
import { type Manifest, totalsOf } from './manifest';
import { readParts } from './part';
import type { OnProgress } from './progress';

/** Size at which a spool begins its next file. */
const FILE_BYTES = 4 << 20;

/** Temporary folder of a restore. A restore checks all files before its first write, and keeps their contents here meanwhile. */
export class Scratch {
  readonly folder: BackupFolder;
  private fileCount = 0;

  /** @param spareBytes room for copies that only save a second download */
  constructor(
    private readonly disk: Disk,
    readonly spareBytes: number = Infinity,
  ) {
    this.folder = new DiskFolder(disk);
  }

  newName(): string {
    return `spool-${this.fileCount++}`;
  }

  /** Writes without a sync, because nothing here outlives the process. */
  async write(name: string, offset: number, bytes: Buffer): Promise<void> {
    const file = await this.disk.open(name, { create: true });
    await file.write(offset, bytes).finally(() => file.close());
  }
}

/**
 * Checks the parts of a backup, and copies them if there is room.
 * @returns the folder from which to read them again
 */
export async function fetchParts(
  folder: BackupFolder,
  manifest: Manifest,
  scratch: Scratch | undefined,
  onProgress?: OnProgress,
): Promise<BackupFolder> {
  const copies = totalsOf(manifest).bytes <= (scratch?.spareBytes ?? 0) ? scratch : undefined;
  try {
    for await (const { file, contents } of readParts(folder, manifest.parts, onProgress))
      await copies?.write(file, 0, contents);
  } catch (error) {
    for (const { file } of manifest.parts) await copies?.folder.remove(file);
    throw error;
  }
  return copies?.folder ?? folder;
}

/** List of changes that may be larger than memory. */
export class Spool {
  /** Size of the changes that wait in memory for `flush`. */
  waitingBytes = 0;
  private waiting: Buffer[] = [];
  private readonly files: { readonly name: string; bytes: number }[] = [];

  constructor(private readonly scratch: Scratch) {}

  /** @param page result of `encodeChanges` */
  async add(page: Buffer): Promise<void> {
    if (page.length === 0) return;
    this.waiting.push(page);
    this.waitingBytes += page.length;
    if (this.waitingBytes >= FILE_BYTES) await this.flush();
  }

  async flush(): Promise<void> {
    if (this.waitingBytes === 0) return;
    if ((this.files.at(-1)?.bytes ?? Infinity) >= FILE_BYTES)
      this.files.push({ name: this.scratch.newName(), bytes: 0 });
    const file = this.files.at(-1)!;
    await this.scratch.write(file.name, file.bytes, Buffer.concat(this.waiting));
    file.bytes += this.waitingBytes;
    [this.waiting, this.waitingBytes] = [[], 0];
  }

  async *pages(): AsyncGenerator<Change[]> {
    for (const { name, bytes } of this.files) {
      const contents = await this.scratch.folder.read(name);
      if (contents.length !== bytes) throw new Error(`the temporary file ${name} was changed during the restore`);
      yield decodeChanges(new ByteReader(contents, name));
    }
    yield decodeChanges(new ByteReader(Buffer.concat(this.waiting), 'spool'));
  }

  async discard(): Promise<void> {
    for (const { name } of this.files.splice(0)) await this.scratch.folder.remove(name);
    [this.waiting, this.waitingBytes] = [[], 0];
  }
}
