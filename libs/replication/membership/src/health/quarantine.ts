import { readdir, stat, statfs } from 'node:fs/promises';
import path from 'node:path';
import { type Log, spaceOf, SynodError } from '@synod/runtime';
import type { DataFolder, Metrics } from '@synod/service-kit';

/** Data folder that contains corrupt files. */
export interface CorruptFolder {
  /** Cluster id recorded in the data folder; undefined if the node never joined a cluster. */
  readonly clusterId: string | undefined;
  /**
   * Checks that another quarantine folder may be created.
   * @throws {SynodError} `no-space` if the disk lacks room for a second copy; another kind if the limit has been reached
   */
  checkQuarantineRoom(): Promise<void>;
  /**
   * Reserves the new id (incarnation) that the data folder will get after its contents are quarantined. The reservation survives restarts.
   */
  reserveIncarnation(): Promise<string>;
  /**
   * Moves the contents of the data folder to quarantine. Gives the folder a new id.
   * @returns the new path of the contents
   */
  quarantine(): Promise<string>;
}

export interface QuarantineSpace {
  readonly storeFolder: string;
  /** Returns the free bytes on the data folder's file system. */
  readonly freeBytes: () => Promise<number>;
  /** Number of bytes to keep free on the file system. */
  readonly reserveBytes: number;
}

/** Returns the interface that disk recovery uses to access a data folder. */
export function corruptFolder(
  data: DataFolder,
  { storeFolder, freeBytes, reserveBytes }: QuarantineSpace,
): CorruptFolder {
  return {
    // A new node joins its cluster after this object is created.
    get clusterId() {
      return data.version.clusterId ?? data.version.returnsTo;
    },
    checkQuarantineRoom: async () => {
      await data.checkQuarantineRoom();
      const needed = (await sizeOf(storeFolder)) + reserveBytes;
      const free = await freeBytes();
      // With less space, the new replica would fill the disk, and its whole group would reject puts.
      if (free >= needed) return;
      throw new SynodError(
        'no-space',
        `${data.folder} has ${free} bytes free, but a second copy of the state needs ${needed} with --disk-reserve-bytes`,
      );
    },
    reserveIncarnation: () => data.reserveIncarnation(),
    quarantine: async () => path.join(data.folder, await data.quarantine()),
  };
}

/** Returns the fatal error for a node whose corrupt data cannot be replaced. */
export function notRepaired(corruption: SynodError, cause: unknown): SynodError {
  return new SynodError('corrupt', `${corruption.message} (not repaired from peers: ${(cause as Error).message})`, {
    cause,
  });
}

/** Exports the number of quarantine folders as a metric. Logs a warning if there are any. */
export async function reportQuarantine(data: DataFolder, metrics: Metrics, log: Log): Promise<void> {
  const folders = await data.quarantines();
  metrics.gauge('synod_harmed_folders', 'Quarantined copies of corrupt contents in the data folder.', [], () => [
    { labels: {}, value: folders.length },
  ]);
  if (folders.length === 0) return;
  log.warn('the data folder holds quarantined files; remove them when nobody needs them', {
    folders: folders.join(),
  });
}

/** Returns the lowest free space on the file systems of some folders, in bytes. Space reserved for root does not count. */
export async function freeBytesOf(folders: readonly string[]): Promise<number> {
  const found = await Promise.all(folders.map((folder) => statfs(folder)));
  return Math.min(...found.map((system) => spaceOf(system).freeBytes));
}

/** Returns the total size of the files in a folder. Missing files count as empty. */
async function sizeOf(folder: string): Promise<number> {
  const names = await readdir(folder).catch(ifMissing([]));
  const files = await Promise.all(names.map((name) => stat(path.join(folder, name)).catch(ifMissing({ size: 0 }))));
  return files.reduce((sum, { size }) => sum + size, 0);
}

function ifMissing<T>(fallback: T): (error: NodeJS.ErrnoException) => T {
  return (error) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return fallback;
    throw new SynodError('failed-precondition', `the size of the state is unknown: ${error.message}`, { cause: error });
  };
}
