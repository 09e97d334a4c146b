import { access, rm } from 'node:fs/promises';
import path from 'node:path';
import { type CorruptFolder, corruptFolder, freeBytesOf } from '@synod/membership';
import { type Log, openDisk, SynodError } from '@synod/runtime';
import { DataFolder } from '@synod/service-kit';
import { LevelStore } from '@synod/store';
import { checkLog, WAL_FOLDER } from '../health/disk-recovery';
import { migrateStore } from './migration';

/** Format of the data folder. Format 4 may contain the log records and rows of store version 3. */
const FORMAT = 4;
/**
 * Data folder format of the previous release. New folders start in this format, so that even a node that was added during an upgrade can be
 * rolled back to the previous release.
 */
const PREVIOUS_FORMAT = 3;
/** First format that keeps the store in LevelDB. Format 1 used LMDB. */
const LEVEL_FORMAT = 2;
const LMDB_FOLDER = 'store';
const LEVEL_FOLDER = 'level';

export interface NodeStorageOptions {
  readonly folder: string;
  readonly nodeId: string;
  /** Number of bytes to keep free on the file system. */
  readonly reserveBytes: number;
  readonly log: Log;
}

/** Locked data folder of a storage node. */
export class NodeStorage {
  /** Called whenever the open store finds corrupt data. */
  onCorruption: (corruption: SynodError) => void = () => undefined;

  private constructor(
    readonly data: DataFolder,
    private readonly options: NodeStorageOptions,
  ) {}

  /** Opens and locks the data folder. Throws the same errors as `DataFolder.open`. */
  static async open(options: NodeStorageOptions): Promise<NodeStorage> {
    const { folder, nodeId } = options;
    const data = await DataFolder.open({
      folder,
      service: 'storage-shard',
      nodeId,
      format: FORMAT,
      oldestFormat: 1,
      initialFormat: PREVIOUS_FORMAT,
    });
    return new NodeStorage(data, options);
  }

  get reserveBytes(): number {
    return this.options.reserveBytes;
  }

  /** Operations that move the folder's contents to quarantine. */
  get corrupt(): CorruptFolder {
    const { data, reserveBytes } = this;
    return corruptFolder(data, {
      storeFolder: this.pathOf(LEVEL_FOLDER),
      freeBytes: () => this.freeBytes(),
      reserveBytes,
    });
  }

  /** Marks the data folder as having the current format. After this call, the previous release can no longer open the folder. */
  async finalizeFormat(): Promise<void> {
    if (this.data.version.format < FORMAT) await this.data.recordFormat(FORMAT);
  }

  freeBytes(): Promise<number> {
    return freeBytesOf([this.data.folder]);
  }

  /**
   * Checks the log and opens the store. If the data folder has an older format, migrates the folder first.
   * @param recover called if this call finds corruption, or if an earlier run recorded corruption. It must either empty the folder or
   * throw.
   */
  async openStore(recover: (corruption: SynodError) => Promise<void>): Promise<LevelStore> {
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
    for (const file of [this.pathOf('VERSION'), this.pathOf(WAL_FOLDER), this.pathOf(LEVEL_FOLDER)]) {
      if (await isMissing(file)) return new SynodError('corrupt', `${file} was deleted while the node was running`);
    }
    return undefined;
  }

  private async openIntactStore(): Promise<LevelStore> {
    const { data } = this;
    const { log } = this.options;
    const { harm, clusterId, format } = data.version;
    if (harm !== undefined) throw new SynodError('corrupt', harm);
    if (clusterId !== undefined) await checkLog(openDisk(data.folder));
    const [lmdbFolder, folder] = [this.pathOf(LMDB_FOLDER), this.pathOf(LEVEL_FOLDER)];
    if (format < LEVEL_FORMAT) {
      await migrateStore(lmdbFolder, folder, log);
      // This atomic write commits the migration. Until then, the earlier release can still use the folder.
      await data.recordFormat(LEVEL_FORMAT);
    }
    if (clusterId !== undefined && (await isMissing(folder))) throw new SynodError('corrupt', `${folder} is missing`);
    await rm(lmdbFolder, { recursive: true, force: true });
    return LevelStore.open({ folder, log, onCorruption: (corruption) => this.onCorruption(corruption) });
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
