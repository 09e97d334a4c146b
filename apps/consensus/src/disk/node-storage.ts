import path from 'node:path';
import { type Disk, type Log, type Random, SynodError, type Timers, type Transport } from '@synod/runtime';
import type { DataFolder } from '@synod/service-kit';
import { checkStorePages, type LmdbStore, openStore } from '@synod/store';
import { type CorruptFolder, corruptFolder, freeBytesOf } from '@synod/membership';
import type { ConsensusConfig } from '../config/config';
import type { ConsensusNodeOptions } from '../node-options';
import { checkRepairable, findCorruption, recoverDisk } from './disk-recovery';
import { WAL_FOLDER } from '../data-format';
import { claimLogFolder } from './log-folder';

/** Manages this node's data folder. Detects corrupt files before use and restores their data from the other members. */
export class NodeStorage {
  private readonly storeFolder: string;
  private readonly corrupt: CorruptFolder;

  constructor(
    private readonly data: DataFolder,
    private readonly config: ConsensusConfig,
  ) {
    this.storeFolder = path.join(data.folder, 'store');
    const { diskReserveBytes: reserveBytes } = config;
    this.corrupt = corruptFolder(data, {
      storeFolder: this.storeFolder,
      freeBytes: () => this.freeBytes(),
      reserveBytes,
    });
  }

  /** Identity of this node as recorded in its data folder: the folder's random id (incarnation), and the node's cluster membership. */
  get identity(): Pick<ConsensusNodeOptions, 'incarnation' | 'joined' | 'returnsTo'> {
    const { incarnation, clusterId, returnsTo } = this.data.version;
    return { incarnation, joined: clusterId !== undefined, ...(returnsTo === undefined ? {} : { returnsTo }) };
  }

  /**
   * Opens the node's LMDB store.
   * @param written called after each durable write, with its duration in seconds
   */
  openStore(written: (seconds: number) => void): Promise<LmdbStore> {
    return openStore({ folder: this.storeFolder, written });
  }

  /** Corruption error for a store that has diverged from the majority of members. */
  get differentState(): SynodError {
    const text = 'holds another state than a majority of the members does at the same place in the log';
    return new SynodError('corrupt', `store: ${this.storeFolder} ${text}`);
  }

  /** Returns the free bytes on the data folder's disk or on the log's disk, whichever is smaller. */
  freeBytes(): Promise<number> {
    return freeBytesOf([this.data.folder, path.join(this.data.folder, WAL_FOLDER)]);
  }

  /** Makes sure that the log belongs to the data folder. See `claimLogFolder`. */
  claimLog(): Promise<void> {
    return claimLogFolder(this.data, this.config.walDir);
  }

  /** Checks all files of the data folder. @returns the corruption and its location; undefined if everything is intact */
  findCorruption(disk: Disk): Promise<SynodError | undefined> {
    const { harm } = this.data.version;
    const checkStore = (): Promise<void> => checkStorePages(this.storeFolder);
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
}
