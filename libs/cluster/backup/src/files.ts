import { createHash } from 'node:crypto';
import { type Disk, type DiskFile, type OpenOptions, SynodError } from '@synod/runtime';

/** Place of a backup: the part of a `Disk` that object storage can offer too. */
export interface BackupFolder extends Pick<Disk, 'list' | 'remove' | 'rename' | 'syncDirectory'> {
  open(name: string, options?: OpenOptions): Promise<BackupFile>;
}

export type BackupFile = Pick<DiskFile, 'size' | 'read' | 'write' | 'sync' | 'close'>;

/** Returns the files whose names have a prefix, as a folder of their own. */
export function withPrefix(folder: BackupFolder, prefix: string): BackupFolder {
  return {
    open: (name, options) => folder.open(prefix + name, options),
    list: async () =>
      (await folder.list('')).filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length)),
    remove: (name) => folder.remove(prefix + name),
    rename: (from, to) => folder.rename(prefix + from, prefix + to),
    syncDirectory: (name) => folder.syncDirectory(name),
  };
}

/** Creates a file and makes its contents durable. */
export async function writeFile(folder: BackupFolder, name: string, bytes: Buffer): Promise<void> {
  const file = await folder.open(name, { create: true });
  try {
    await file.write(0, bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Returns the contents of a file; undefined if the file does not exist. */
export async function readFile(folder: BackupFolder, name: string): Promise<Buffer | undefined> {
  const file = await openIfPresent(folder, name);
  if (file === undefined) return undefined;
  try {
    return await file.read(0, await file.size());
  } finally {
    await file.close();
  }
}

export function openIfPresent(folder: BackupFolder, name: string): Promise<BackupFile | undefined> {
  return folder.open(name, { readOnly: true }).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return undefined;
  });
}

export function sha256(data: Buffer | string): string {
  return createHash('sha256').update(data).digest('hex');
}

export function damaged(reason: string): SynodError {
  return new SynodError(
    'corrupt',
    `the backup is unusable: ${reason}; copy the folder again, or make a new backup with "synod backup save"`,
  );
}
