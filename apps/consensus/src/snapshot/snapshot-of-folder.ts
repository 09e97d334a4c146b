import path from 'node:path';
import { readOfflineGroup, type OfflineGroup } from '@synod/groups';
import {
  type Disk,
  FolderInUse,
  openDisk,
  openPrivate,
  RELEASE,
  type Store,
  syncFile,
  SynodError,
} from '@synod/runtime';
import { DataFolder, migrateCopy } from '@synod/service-kit';
import { TableStore } from '@synod/table-engine';
import { DATA_FOLDER, STORE_PREFIX, WAL_FOLDER } from '../data-format';
import { MIGRATIONS } from '../migrations';
import { tablesIn } from '../tables-folder';
import { CONSENSUS_GROUP } from '../membership/bootstrap-protocol';
import { BootstrapStore, type BootstrapRecord } from '../membership/bootstrap-store';
import { snapshotFile } from './snapshot-file';
import { EtcdStateMachine } from '../state/state-machine';
import { StateSnapshot } from './state-snapshot';

export interface FolderSnapshotOptions {
  /** Data folder of a stopped member. */
  readonly folder: string;
  /** Output path of the snapshot; must be an existing empty file. Its folder needs room for a temporary copy of an older store. */
  readonly file: string;
  /** Whether to build the snapshot from the store alone, without replaying the log. */
  readonly withoutLog: boolean;
}

export interface FolderSnapshot {
  readonly member: string;
  readonly revision: string;
  /** Last log instance that the snapshot contains. */
  readonly instance: number;
  /**
   * Ballot round of the last known leader. When restoring a cluster, choose the snapshot with the highest `round`, breaking ties by highest
   * `instance`.
   */
  readonly round: number;
  /** Number of log entries that were replayed on top of the store to build the snapshot. */
  readonly fromLog: number;
  /** Number of unconfirmed log entries in the snapshot. An entry is unconfirmed if the member had not learned that Paxos chose it. */
  readonly unconfirmed: number;
  /** Whether this member was removed from the cluster before it stopped. */
  readonly removed: boolean;
  /** Corruption that the member detected while running, if any. Undetected corruption is still possible. */
  readonly corruption?: string;
  readonly sizeBytes: number;
}

/**
 * Writes a snapshot file from the data folder of a stopped member. Use this function after a cluster has lost the majority of its members.
 *
 * Invariant `survivor-holds-what-it-applied`: the snapshot contains every change that the member had applied, unless `withoutLog` is true.
 * @throws {SynodError} `failed-precondition` if the folder cannot be used; `corrupt` if data in the folder is damaged or missing
 */
export async function snapshotOfFolder({ folder, file, withoutLog }: FolderSnapshotOptions): Promise<FolderSnapshot> {
  const data = await borrow(folder);
  try {
    const disk = openDisk(data.folder);
    const bootstrap = await new BootstrapStore(disk).read();
    if (bootstrap === undefined) {
      throw new SynodError(
        'failed-precondition',
        `${data.folder} contains no state: its member never joined a cluster`,
      );
    }
    const copy = await migrateCopy({ folder: data.folder, format: data.version.format }, MIGRATIONS, `${file}.store-`);
    try {
      const store = await TableStore.open({ ...tablesIn(copy.folder), mode: 'read-only' });
      try {
        const group = await readGroup(store, withoutLog ? undefined : disk);
        const { nodeId: member, harm: corruption } = data.version;
        const saved = await write(file, store, { group, bootstrap, member });
        return { ...saved, ...(corruption === undefined ? {} : { corruption }) };
      } finally {
        await store.close();
      }
    } finally {
      await copy.discard();
    }
  } finally {
    await data.release();
  }
}

async function borrow(folder: string): Promise<DataFolder> {
  try {
    return await DataFolder.openReadOnly({ folder, ...DATA_FOLDER, migrations: MIGRATIONS });
  } catch (error) {
    if (!(error instanceof FolderInUse)) throw error;
    throw new SynodError(
      'failed-precondition',
      `${path.resolve(folder)} belongs to a running member: save from that member with --endpoints, or stop it first (${error.message})`,
      { cause: error },
    );
  }
}

/**
 * Reads the consensus group's stored state and its unapplied log entries.
 * @param disk disk that holds the log; undefined to skip the log
 */
async function readGroup(store: Store, disk: Disk | undefined): Promise<OfflineGroup> {
  const log = disk && { disk, folder: WAL_FOLDER };
  try {
    return await readOfflineGroup({
      store,
      group: CONSENSUS_GROUP,
      prefix: STORE_PREFIX,
      ...(log === undefined ? {} : { log }),
    });
  } catch (error) {
    if (!(error instanceof SynodError) || error.kind !== 'corrupt') throw error;
    throw new SynodError(
      'corrupt',
      `${error.message} (--without-log saves the store alone, without the last five seconds before the member ended)`,
      { cause: error },
    );
  }
}

async function write(
  file: string,
  store: Store,
  from: { readonly group: OfflineGroup; readonly bootstrap: BootstrapRecord; readonly member: string },
): Promise<FolderSnapshot> {
  const { state, prefix, entries, removed } = from.group;
  const { instance, term } = entries.at(-1) ?? { instance: state.appliedThrough, term: state.term };
  if (instance === 0)
    throw new SynodError('failed-precondition', `${from.member} has applied nothing yet: there is nothing to save`);
  const snapshot = openSnapshot(store, prefix, entries);
  try {
    const revision = snapshot.meta.revision.toString();
    const origin = { release: RELEASE, cluster: from.bootstrap.clusterId, member: from.member, instance };
    const sizeBytes = await writeFile(file, (await snapshotFile(snapshot, origin)).pieces);
    const unconfirmed = entries.filter(({ learned }) => !learned).length;
    return {
      member: from.member,
      revision,
      instance,
      round: term.round,
      fromLog: entries.length,
      unconfirmed,
      removed,
      sizeBytes,
    };
  } finally {
    snapshot.release();
  }
}

/** Applies log entries without changing the member's files, then opens a snapshot of the result. */
function openSnapshot(store: Store, prefix: Buffer, entries: OfflineGroup['entries']): StateSnapshot {
  const machine = new EtcdStateMachine(STORE_PREFIX);
  machine.load(prefix);
  for (const { instance, commands } of entries) {
    store.transaction((transaction) => {
      for (const [index, command] of commands.entries()) machine.apply(transaction, command, { instance, index });
      machine.finish(transaction);
    });
    machine.committed(store);
  }
  const pause = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  return new StateSnapshot(machine.keySpace, machine.authSpace, store.snapshot(), pause);
}

async function writeFile(file: string, pieces: AsyncIterable<Buffer>): Promise<number> {
  const handle = await openPrivate(file);
  try {
    let size = 0;
    for await (const piece of pieces) {
      await handle.write(piece);
      size += piece.length;
    }
    await syncFile(handle);
    return size;
  } finally {
    await handle.close();
  }
}
