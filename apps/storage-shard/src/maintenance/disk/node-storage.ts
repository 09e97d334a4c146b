import { access } from 'node:fs/promises';
import path from 'node:path';
import { type CorruptFolder, corruptFolder, freeBytesOf } from '@synod/membership';
import { FORMATS, type Log, openDisk, type Scheduler, storeSupports, SynodError } from '@synod/runtime';
import { createFolder, DataFolder } from '@synod/service-kit';
import { sizesWithCache, TableStore } from '@synod/table-engine';
import { checkLog } from './disk-recovery';
import { MIGRATIONS } from '../migrations';
import type { WatchedFolder } from './disk-watch';
import { TABLES_FOLDER, tablesIn, WAL_FOLDER } from '../folders';

/** Owner and formats of a storage node's data folder. */
export const DATA_FOLDER = {
  service: 'storage-shard',
  format: FORMATS.storageFolder,
  // Until the upgrade is finalized, a node can step back to the previous release, which opens this format.
  initialFormat: 8,
  migrations: MIGRATIONS,
} as const;

export interface NodeStorageOptions {
  /** Number of bytes to keep free on the file system. */
  readonly reserveBytes: number;
  /** Memory for the store's tables and blocks. */
  readonly cacheBytes?: number;
  readonly scheduler?: Scheduler;
}

/** Locked data folder of a storage node. */
export class NodeStorage implements WatchedFolder {
  onCorruption: (corruption: SynodError) => void = () => undefined;

  constructor(
    readonly data: DataFolder,
    private readonly options: NodeStorageOptions,
  ) {}

  /** Locks and migrates the data folder of a node that does not run. Throws the same errors as `DataFolder.open`. */
  static async open(options: NodeStorageOptions & { folder: string; nodeId: string; log: Log }): Promise<NodeStorage> {
    return new NodeStorage(await DataFolder.open({ ...options, ...DATA_FOLDER }), options);
  }

  get reserveBytes(): number {
    return this.options.reserveBytes;
  }

  /** Operations that move the folder's contents to quarantine. */
  get corrupt(): CorruptFolder {
    const { data, reserveBytes } = this;
    return corruptFolder(data, {
      storeFolder: this.pathOf(TABLES_FOLDER),
      freeBytes: () => this.freeBytes(),
      reserveBytes,
    });
  }

  checkQuarantineRoom(): Promise<void> {
    return this.corrupt.checkQuarantineRoom();
  }

  async recordCorruption(description: string): Promise<void> {
    // A deleted folder gets the record too. Files that the deletion has missed then go to quarantine.
    await createFolder(this.data.folder);
    await this.data.recordCorruption(description);
  }

  freeBytes(): Promise<number> {
    return freeBytesOf([this.data.folder]);
  }

  /**
   * Checks the log and opens the store.
   * @param recover called if this call finds corruption, or if an earlier run recorded corruption. It must either empty the folder or
   * throw.
   */
  async openStore(recover: (corruption: SynodError) => Promise<void>): Promise<TableStore> {
    try {
      return await this.openIntactStore();
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'corrupt') throw error;
      await recover(error);
      return this.openIntactStore();
    }
  }

  /** Returns an error if a part of the data folder was deleted. Writes cannot detect a deletion, because open files stay writable. */
  async findLoss(): Promise<SynodError | undefined> {
    if (this.data.version.clusterId === undefined) return undefined;
    for (const file of [this.pathOf('VERSION'), this.pathOf(WAL_FOLDER), this.pathOf(TABLES_FOLDER)]) {
      if (await isMissing(file)) return new SynodError('corrupt', `${file} was deleted while the node was running`);
    }
    return undefined;
  }

  private async openIntactStore(): Promise<TableStore> {
    const { data } = this;
    const { harm, clusterId } = data.version;
    if (harm !== undefined) throw new SynodError('corrupt', harm);
    if (clusterId !== undefined) await checkLog(openDisk(data.folder));
    return TableStore.open({
      sizes: sizesWithCache(this.options.cacheBytes),
      ...tablesIn(data.folder),
      mayCompress: true,
      // The folder records a store version only after the format that keeps the previous release out.
      codec: () => (storeSupports(data.version.storeVersion ?? 0, 'zstd-tables') ? 'zstd' : 'deflate'),
      scheduler: this.options.scheduler,
      mode: clusterId === undefined ? 'create' : 'existing',
      // If the space cannot be measured, the next write reports what is wrong with the disk.
      freeBytes: () => this.freeBytes().catch(() => Infinity),
      reserveBytes: this.reserveBytes,
      onCorruption: (corruption) => this.onCorruption(corruption),
    });
  }

  private pathOf(name: string): string {
    return path.join(this.data.folder, name);
  }
}

function isMissing(file: string): Promise<boolean> {
  return access(file).then(
    () => false,
    ({ code }: NodeJS.ErrnoException) => code === 'ENOENT',
  );
}
