import type { Stats } from 'node:fs';

type FileState = Pick<Stats, 'size' | 'mtimeMs' | 'ino'>;

/** Returns a short text by which a task can tell whether a file has changed since the job was planned. */
export function fileStamp({ size, mtimeMs, ino }: FileState): string {
  return `${size} ${Math.floor(mtimeMs)} ${ino}`;
}

/** Reports whether a file is unchanged or has only grown, as a log does. */
export function matchesStamp(now: FileState, stamp: string): boolean {
  const [size = 0, mtimeMs, ino] = stamp.split(' ').map(Number);
  // Some shared file systems number inodes differently on each machine, so the inode of an unchanged file is not compared.
  return now.size === size ? Math.floor(now.mtimeMs) === mtimeMs : now.size > size && now.ino === ino;
}
