import path from 'node:path';
import {
  type Disk,
  type Log,
  type Random,
  type Scheduler,
  SynodError,
  systemClock,
  type Timers,
  type Transport,
} from '@synod/runtime';
import type { DataFolder } from '@synod/service-kit';
import { sizesWithCache, TableStore } from '@synod/table-engine';
import { type CorruptFolder, corruptFolder, freeBytesOf } from '@synod/membership';
import type { ConsensusConfig } from '../config/config';
import type { ConsensusNodeOptions } from '../node-options';
import { checkRepairable, checkTables, findCorruption, recoverDisk } from './disk-recovery';
import type { StorageGauge } from '../alarms/quota';
import { TABLES_FOLDER, WAL_FOLDER } from '../data-format';
import { claimLogFolder } from './log-folder';
import { ALL_ROWS, tablesIn } from '../tables-folder';

/** Manages this node's data folder. Detects corrupt files before use and restores their data from the other members. */
export class NodeStorage {
  constructor(
    private readonly data: DataFolder,
    private readonly config: ConsensusConfig,
    private readonly scheduler?: Scheduler,
  ) {}

  /** Identity of this node as recorded in its data folder: the folder's random id (incarnation), and the node's cluster membership. */
  get identity(): Pick<ConsensusNodeOptions, 'incarnation' | 'joined' | 'returnsTo'> {
    const { incarnation, clusterId, returnsTo } = this.data.version;
    return { incarnation, joined: clusterId !== undefined, ...(returnsTo === undefined ? {} : { returnsTo }) };
  }

  get reserveBytes(): number {
    return this.config.diskReserveBytes;
  }

  /** Whether the settings let this member replace its data with a copy from other members. */
  get repairsFromPeers(): boolean {
    return this.config.repairFromPeers && this.config.initialMembers.length > 1;
  }

  /**
   * Opens the store of a folder that `findCorruption` has checked.
   * @param flushed called after each flush that wrote something, with its duration in seconds
   */
  async openStore(onCorruption: (found: SynodError) => void, flushed: (seconds: number) => void): Promise<TableStore> {
    const store = await TableStore.open({
      ...tablesIn(this.data.folder),
      sizes: sizesWithCache(this.config.cacheBytes),
      scheduler: this.scheduler,
      clock: systemClock,
      mode: this.identity.joined ? 'existing' : 'create',
      // If the space cannot be measured, the next write reports what is wrong with the disk.
      freeBytes: () => freeBytesOf([this.data.folder]).catch(() => Infinity),
      reserveBytes: this.config.diskReserveBytes,
      onCorruption,
    });
    const flush = store.flush.bind(store);
    store.flush = async () => {
      const [startUs, { pendingBytes }] = [systemClock.monotonicUs(), store];
      await flush();
      if (pendingBytes > 0) flushed((systemClock.monotonicUs() - startUs) / 1_000_000);
    };
    return store;
  }

  /** Returns the gauge of the quota. It measures the tables whenever it measures the free space. */
  gaugeOf(store: TableStore): StorageGauge {
    let tableBytes = 0;
    return {
      usage: (liveBytes) => ({ fileBytes: Math.max(tableBytes, liveBytes), inUseBytes: liveBytes }),
      freeBytes: async () => {
        tableBytes = Math.round(await store.approximateBytes(ALL_ROWS));
        return this.freeBytes();
      },
    };
  }

  /** Records damage in the folder, so that the next start replaces the data. */
  recordCorruption(description: string): Promise<void> {
    return this.data.recordCorruption(description);
  }

  /** Returns the free bytes on the data folder's disk or on the log's disk, whichever is smaller. */
  freeBytes(): Promise<number> {
    return freeBytesOf([this.data.folder, path.join(this.data.folder, WAL_FOLDER)]);
  }

  /** Makes sure that the log belongs to the data folder. See `claimLogFolder`. */
  claimLog(): Promise<void> {
    return claimLogFolder(this.data, this.config.walDir);
  }

  /**
   * Checks the files of the data folder.
   * @returns the corruption and its location; undefined if there is none
   */
  findCorruption(disk: Disk): Promise<SynodError | undefined> {
    const { harm } = this.data.version;
    const checkStore = async (): Promise<void> => {
      // A member that nobody can repair starts in spite of a damaged block, and serves the other keys.
      if (this.repairsFromPeers && this.identity.joined) await checkTables(tablesIn(this.data.folder));
    };
    return findCorruption({ disk, checkStore, ...(harm === undefined ? {} : { recorded: harm }) });
  }

  /**
   * Rejoins the cluster as a new replica, and moves the corrupt files to quarantine.
   * @throws {SynodError} `corrupt` if a repair is impossible or not allowed
   */
  async recover(
    corruption: SynodError,
    ports: { readonly timers: Timers; readonly random: Random; readonly log: Log },
    peerTransport: Transport,
  ): Promise<void> {
    const { nodeId, initialMembers, initialClusterToken: token, repairFromPeers } = this.config;
    if (!repairFromPeers) throw corruption;
    await recoverDisk(corruption, { nodeId, initialMembers, token, folder: this.corrupt, peerTransport, ports });
    await this.claimLog();
  }

  /**
   * Checks that this node can get its data back from the other members.
   * @throws {SynodError} if a repair is impossible or not allowed
   */
  async checkRepairable(): Promise<void> {
    const { initialMembers, repairFromPeers } = this.config;
    if (!repairFromPeers) throw new SynodError('failed-precondition', '--repair-from-peers is off');
    await checkRepairable(initialMembers, this.corrupt);
  }

  private get corrupt(): CorruptFolder {
    const { data, config } = this;
    return corruptFolder(data, {
      storeFolder: path.join(data.folder, TABLES_FOLDER),
      freeBytes: () => this.freeBytes(),
      reserveBytes: config.diskReserveBytes,
    });
  }
}
