import { randomBytes } from 'node:crypto';
import { mkdir, opendir, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { openDisk, SynodError } from '@synod/runtime';
import { type Contents, isInRange, isMissing, type NameRange } from '../files';
import { DiskFolder } from './disk-folder';

const NAMES_PER_READ = 1_024;

/** Folder of this machine. It may hold millions of files, and its volume may be unmounted while it is in use. */
export class LocalFolder extends DiskFolder {
  /** @param mountPoint root of the volume on which the folder must stay; without it, a missing folder counts as empty */
  constructor(
    private readonly folder: string,
    private readonly mountPoint?: string,
  ) {
    super(openDisk(folder), randomBytes(4).toString('hex'));
  }

  /** Opens a folder for writing, and creates it if needed. */
  static async create(folder: string): Promise<LocalFolder> {
    // The backup contains the data of all users, without encryption.
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await openDisk(path.dirname(path.resolve(folder))).syncDirectory('');
    return new LocalFolder(folder, await mountPointOf(folder));
  }

  override async write(name: string, contents: Contents): Promise<void> {
    await this.checkMounted();
    await super.write(name, contents);
  }

  /** Passes over all names, because a directory has no order, but keeps only the wanted ones in memory. */
  protected override async namesIn(range: NameRange): Promise<string[]> {
    await this.checkMounted();
    const { limit = Infinity } = range;
    let [names, wanted] = [[] as string[], range];
    for await (const batch of allNames(this.folder)) {
      for (const name of batch) if (isInRange(name, wanted)) names.push(name);
      if (names.length < 2 * limit) continue;
      names = names.toSorted().slice(0, limit);
      wanted = { ...range, before: names.at(-1) };
    }
    return names.toSorted().slice(0, limit);
  }

  protected override async sizeOf(name: string): Promise<number> {
    return (await stat(path.join(this.folder, name))).size;
  }

  /** Refuses the empty folder that an unmounted volume leaves. A backup there would fill the system's disk, and vanish at the next mount. */
  private async checkMounted(): Promise<void> {
    if (this.mountPoint === undefined) return;
    const present = await mountPointOf(this.folder).catch(unlessMissing);
    if (present === undefined)
      throw new SynodError('unavailable', `the folder ${this.folder} is gone; mount its volume, or create it again`);
    if (!present.startsWith(this.mountPoint))
      throw new SynodError('unavailable', `the volume at ${this.mountPoint} is gone; mount it again`);
  }
}

async function* allNames(folder: string): AsyncGenerator<string[]> {
  const directory = await opendir(folder, { bufferSize: NAMES_PER_READ }).catch(unlessMissing);
  if (directory === undefined) return;
  try {
    for (let entry; (entry = await directory.read()) !== null;) {
      const names = [entry.name];
      // The read has filled a buffer. A promise for each of its entries would double the time.
      while (names.length < NAMES_PER_READ && (entry = directory.readSync()) !== null) names.push(entry.name);
      yield names;
    }
  } finally {
    await directory.close();
  }
}

async function mountPointOf(folder: string): Promise<string> {
  let point = await realpath(folder);
  const { dev } = await stat(point);
  while (path.dirname(point) !== point && (await stat(path.dirname(point))).dev === dev) point = path.dirname(point);
  return point;
}

function unlessMissing(error: unknown): undefined {
  if (!isMissing(error)) throw error;
}
