// A stamp is a short text by which a task can tell whether a file has changed since the job was planned.
import { fstatSync, readSync, type Stats } from 'node:fs';
import { open } from 'node:fs/promises';
import { crc32 } from '@synod/runtime';
import type { FileState } from './file-system';

type SizeAndTime = Pick<Stats, 'size' | 'mtimeMs'>;

/**
 * Number of bytes to checksum at the end of a file, to distinguish an append from a rewrite. The inode number cannot show the difference,
 * because `cp` and `>` keep it.
 */
const TAIL_BYTES = 4096;
const NEWLINE = 0x0a;

/** Returns the stamp (fingerprint) of a file that must not change. */
export function fileStamp({ size, mtimeMs }: SizeAndTime): string {
  return `${size} ${Math.floor(mtimeMs)}`;
}

/** Returns the stamp (fingerprint) of a file that may grow, such as a log. Reads the end of the file. */
export async function growingFileStamp(path: Buffer | string, state: SizeAndTime): Promise<string> {
  const file = await open(path);
  try {
    const tail = Buffer.alloc(Math.min(state.size, TAIL_BYTES));
    await file.read(tail, 0, tail.length, state.size - tail.length);
    return `${fileStamp(state)} ${crc32(tail)}`;
  } finally {
    await file.close();
  }
}

export function stampedSize(stamp: string): number {
  return parseInt(stamp, 10);
}

/**
 * Checks whether an open file has changed since the job was planned. A file that has only grown counts as intact, unless the planned part
 * ended in the middle of a line.
 */
export function compareWithStamp(file: number, stamp: string): FileState {
  const [size = 0, mtimeMs, tailChecksum] = stamp.split(' ').map(Number);
  const now = fstatSync(file);
  if (now.size <= size) return now.size === size && Math.floor(now.mtimeMs) === mtimeMs ? 'intact' : 'changed';
  const tail = Buffer.alloc(Math.min(size, TAIL_BYTES));
  readSync(file, tail, 0, tail.length, size - tail.length);
  if (crc32(tail) !== tailChecksum) return 'changed';
  return size === 0 || tail.at(-1) === NEWLINE ? 'intact' : 'grown-mid-line';
}
