import { chmod, type FileHandle, lstat, open, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';

/** Options that create a file for its owner alone. */
export const PRIVATE_FILE = { mode: 0o600 } as const;
/** Options that create a folder, and its missing parents, for their owner alone. */
export const PRIVATE_FOLDER = { mode: 0o700, recursive: true } as const;
export const GIT_IGNORE = '.gitignore';

const IGNORE_HEADER = '# Written by Synod. These files hold data or keys.\n';
const GROUP_AND_OTHERS = 0o077;
const GROUP_WRITES = 0o020;
const STICKY = 0o1000;
/** Bits of a folder that all accounts share, such as /tmp. */
const PUBLIC = STICKY | 0o002;

/** Result of `makePrivate`. */
export interface Privacy {
  /** Whether the folder also serves others, and has therefore kept its mode and got no `.gitignore`. */
  readonly isShared: boolean;
  /** One of Synod's paths that other accounts may still use, as on a volume of another owner, or one without modes. */
  readonly stillOpen: string | undefined;
}

/**
 * Closes a folder of Synod, and everything in it, to other accounts, and hides it from Git. Follows no link inside the folder.
 * A mode that cannot be changed is no error, because the folder may be a volume of another owner.
 *
 * A folder with other entries than Synod's, or a public one, is shared. Then only Synod's files directly in it change.
 * @param own names of Synod's entries, with the wildcards `*` and `[0-9]`
 * @param skip names to leave alone, which do not make the folder a shared one
 */
export async function makePrivate(
  folder: string,
  own: readonly string[] = ['*'],
  skip = /^lost\+found$/,
): Promise<Privacy> {
  const pattern = new RegExp(`^(${own.map(expressionOf).join('|')})$`, 's');
  const ignored = await readFile(path.join(folder, GIT_IGNORE), 'utf8').catch(() => '');
  const mayReplace = ignored === '' || ignored.startsWith(IGNORE_HEADER);
  const isOwn = (name: string): boolean => pattern.test(name) || (name === GIT_IGNORE && mayReplace);
  const entries = (await readdir(folder, { withFileTypes: true })).filter(({ name }) => !skip.test(name));
  const { mode } = await stat(folder);
  const isShared = (mode & PUBLIC) === PUBLIC || !entries.every(({ name }) => isOwn(name));
  // In a public folder, only a name tells Synod's files from those of others.
  if (isShared && own.includes('*')) return { isShared, stillOpen: folder };

  const isClosed = !isShared && (await close(folder, mode));
  let stillOpen: string | undefined;
  for (const entry of entries) {
    if (!isOwn(entry.name) || (isShared && !entry.isFile())) continue;
    const found = await closeAll(path.join(folder, entry.name));
    stillOpen ??= found;
  }
  if (!isShared && mayReplace && ignored !== ignoreText(own)) await hideFromGit(folder, own);
  return { isShared, stillOpen: isClosed ? undefined : stillOpen };
}

/** Writes the `.gitignore` of a folder. Ignores a failure, because a full disk must not keep a node from starting. */
export async function hideFromGit(folder: string, own: readonly string[] = ['*']): Promise<void> {
  await writeFile(path.join(folder, GIT_IGNORE), ignoreText(own), PRIVATE_FILE).catch(() => undefined);
}

function expressionOf(name: string): string {
  return name.replaceAll('.', '\\.').replaceAll('*', '.*');
}

function ignoreText(own: readonly string[]): string {
  return IGNORE_HEADER + [GIT_IGNORE, ...own].map((name) => `/${name}\n`).join('');
}

/** Opens an empty file that only its owner can read. An older file of that name loses its content and its wider mode. */
export async function openPrivate(file: string): Promise<FileHandle> {
  const handle = await open(file, 'w', PRIVATE_FILE.mode);
  const found = await handle.stat();
  if (found.isFile()) await close(file, found.mode);
  return handle;
}

/**
 * Returns the mode for a new folder of scratch data, which masters and workers of several accounts may need. If a group can write to the
 * parent, the group keeps what the umask allows.
 */
export async function scratchModeIn(parent: string): Promise<number> {
  const { mode } = await stat(parent);
  return (mode & GROUP_WRITES) !== 0 && (mode & PUBLIC) !== PUBLIC ? 0o770 : PRIVATE_FOLDER.mode;
}

/** Closes a file, or a folder with its contents. Returns a path that stays open. Entries may vanish meanwhile. */
async function closeAll(place: string): Promise<string | undefined> {
  const found = await lstat(place).catch(() => undefined);
  if (found === undefined || found.isSymbolicLink()) return undefined;
  const isClosed = await close(place, found.mode);
  if (found.isDirectory())
    for (const name of await readdir(place).catch(() => [])) await closeAll(path.join(place, name));
  return isClosed ? undefined : place;
}

/** Takes all rights from the group and from others, and reports whether they are gone. Some file systems accept a mode and ignore it. */
async function close(place: string, mode: number): Promise<boolean> {
  if ((mode & GROUP_AND_OTHERS) === 0) return true;
  try {
    await chmod(place, mode & 0o7700);
    return ((await stat(place)).mode & GROUP_AND_OTHERS) === 0;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT';
  }
}
