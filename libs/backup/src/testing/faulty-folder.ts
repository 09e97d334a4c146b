import type { BackupFolder, Contents, ListedFile, NameRange } from '../files';

export type Operation = 'list' | 'read' | 'write' | 'remove';

/** Folder that counts its operations, and lets a test fail or delay them. */
export class FaultyFolder implements BackupFolder {
  readonly log: { readonly operation: Operation; readonly name: string }[] = [];
  listedCount = 0;
  /** Runs before each operation. If it returns an error code, such as `EIO`, the operation fails. */
  before: ((operation: Operation, name: string) => Promise<string | false> | string | false) | undefined;

  constructor(private readonly folder: BackupFolder) {}

  /** Returns the names that an operation was called with, in order. */
  namesOf(wanted: Operation): string[] {
    return this.log.filter(({ operation }) => operation === wanted).map(({ name }) => name);
  }

  async list(range: NameRange): Promise<ListedFile[]> {
    await this.begin('list', range.prefix ?? '');
    const files = await this.folder.list(range);
    this.listedCount += files.length;
    return files;
  }

  async read(name: string): Promise<Buffer> {
    await this.begin('read', name);
    return this.folder.read(name);
  }

  async *stream(name: string): AsyncGenerator<Buffer> {
    await this.begin('read', name);
    yield* this.folder.stream(name);
  }

  async write(name: string, contents: Contents): Promise<void> {
    await this.begin('write', name);
    return this.folder.write(name, contents);
  }

  async remove(name: string): Promise<void> {
    await this.begin('remove', name);
    return this.folder.remove(name);
  }

  private async begin(operation: Operation, name: string): Promise<void> {
    this.log.push({ operation, name });
    const code = await this.before?.(operation, name);
    if (typeof code === 'string') throw Object.assign(new Error(`${code}: ${operation} ${name}`), { code });
  }
}
