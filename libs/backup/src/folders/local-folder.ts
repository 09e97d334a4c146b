import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, opendir, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { GIT_IGNORE, makePrivate, openDisk, PRIVATE_FOLDER, SynodError } from '@synod/runtime';
import { type Contents, isInRange, isMissing, type NameRange, VOLUME_FILE } from '../files';
import { DiskFolder } from './disk-folder';

const NAMES_PER_READ = 1_024;
/** Names in a saved or a followed backup. */
const OWN_NAMES = [
  '[0-9]*.rows*',
  'manifest.json*',
  'coordination.snapshot*',
  'full-[0-9]*',
  'changes-[0-9]*',
  'coordination-*-[0-9]*',
];

/** Folder of this machine. It may hold millions of files, and its volume may be unmounted while it is in use. */
export class LocalFolder extends DiskFolder {
  private closed: Promise<void> | undefined;
  private wroteGitIgnore = false;

  /** @param mountPoint root of the volume on which the folder must stay; without it, a missing folder counts as empty */
  constructor(
    private readonly folder: string,
    private readonly mountPoint?: string,
  ) {
    super(openDisk(folder), randomBytes(4).toString('hex'));
  }

  /** Opens a folder for writing, and creates it if needed. */
  static async create(folder: string): Promise<LocalFolder> {
    await mkdir(folder, PRIVATE_FOLDER);
    await openDisk(path.dirname(path.resolve(folder))).syncDirectory('');
    return new LocalFolder(folder, await mountPointOf(folder));
  }

  override async write(name: string, contents: Contents): Promise<void> {
    await this.checkMounted();
    await super.write(name, contents);
    await (this.closed ??= this.closeToOthers().catch(() => (this.closed = undefined)));
  }

  /** Removes a file. A save that fails takes back its `.gitignore` too, because 0.5.0 would not take the folder for empty. */
  override async remove(name: string): Promise<void> {
    await super.remove(name);
    if (!this.wroteGitIgnore) return;
    for await (const entry of await opendir(this.folder))
      if (entry.name !== GIT_IGNORE && !VOLUME_FILE.test(entry.name)) return;
    [this.closed, this.wroteGitIgnore] = [undefined, false];
    await super.remove(GIT_IGNORE);
  }

  /** Makes the folder private. Only a write proves that it is a backup's, because a command may refuse a folder that it has opened. */
  private async closeToOthers(): Promise<void> {
    const hasGitIgnore = existsSync(path.join(this.folder, GIT_IGNORE));
    // A pass over millions of files is too slow for each start.
    if (hasGitIgnore && ((await stat(this.folder)).mode & 0o077) === 0) return;
    await makePrivate(this.folder, OWN_NAMES, VOLUME_FILE);
    this.wroteGitIgnore = !hasGitIgnore;
  }

  /** Passes over all names, because a directory has no order, but keeps only the wanted ones in memory. */
  protected override async namesIn(range: NameRange): Promise<string[]> {
    await this.checkMounted();
    const { limit = Infinity } = range;
    let [names, wanted] = [[] as string[], range];
    for await (const batch of allNames(this.folder)) {
      for (const name of batch) if (name !== GIT_IGNORE && isInRange(name, wanted)) names.push(name);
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
