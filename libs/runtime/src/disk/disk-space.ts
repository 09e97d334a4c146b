/** Result of Node's `statfs`. Only recent releases of Node report `frsize`. */
interface BlockCounts {
  readonly blocks: number;
  readonly bavail: number;
  readonly bsize: number;
  readonly frsize?: number;
}

/**
 * Returns the size of a file system and its free space. Space reserved for root is not free.
 *
 * POSIX counts blocks in the fragment size. `bsize` is the preferred size of a transfer, which on virtiofs is 256 times as large.
 */
export function spaceOf({ blocks, bavail, bsize, frsize = 0 }: BlockCounts): { totalBytes: number; freeBytes: number } {
  const blockBytes = frsize > 0 ? frsize : bsize;
  return { totalBytes: blocks * blockBytes, freeBytes: bavail * blockBytes };
}
