import { revisionAfterRestore } from '@synod/metadata';
import { randomBytes } from 'node:crypto';
import { copyFile, mkdir, mkdtemp, open, readdir, rename, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { NO_BALLOT } from '@synod/paxos';
import { type Member, type NodeId, writeBootstrapLog, writeGroupState } from '@synod/groups';
import { openDisk, PRIVATE_FOLDER, type Store, syncFile, SynodError } from '@synod/runtime';
import { DataFolder } from '@synod/service-kit';
import { TableStore } from '@synod/table-engine';
import { DATA_FOLDER, STORE_PREFIX, TABLES_FOLDER, WAL_FOLDER } from '../data-format';
import { tablesIn } from '../tables-folder';
import { CONSENSUS_GROUP } from '../membership/bootstrap-protocol';
import { BootstrapStore } from '../membership/bootstrap-store';
import { KeySpaces } from '../state/key-spaces';
import { startHistory } from '../state/separation';
import { openSnapshot } from './open-snapshot';
import type { SnapshotSource } from '../snapshot-source';

export interface RestoreOptions {
  readonly file: string;
  /** Output folder, which must not exist yet. It receives one data folder per member. */
  readonly folder: string;
  /** Node ids of the new cluster. */
  readonly members: readonly NodeId[];
  /**
   * Number to add to the snapshot's revision during the restore. The sum should exceed every revision that clients saw in the old cluster.
   */
  readonly bumpRevision?: bigint | undefined;
  /**
   * Whether to mark all revisions of the old cluster as compacted. A client that resumes a watch from the old cluster then gets an error,
   * instead of silently missing changes.
   */
  readonly markCompacted: boolean;
  /** Whether to accept a snapshot file with a missing or wrong SHA-256 digest. A database file copied directly from etcd has no digest. */
  readonly skipHashCheck?: boolean;
}

export interface Restored {
  readonly cluster: string;
  readonly revision: string;
  readonly records: number;
  /** Number of records of the old cluster's own keys, which mean nothing to a new cluster. */
  readonly leftOut: number;
  readonly folders: readonly string[];
}

/** Amount of restored data that may wait in memory for the disk, in bytes. */
const FLUSH_BYTES = 16 << 20;
/** Log position that a restored store records as already applied. It is not 0, because 0 marks an empty store. */
const RESTORED_THROUGH = 1;

/**
 * Creates the data folders for a new cluster from a snapshot of Synod or etcd. Never use these folders for members of an existing cluster.
 * @throws {SynodError} `already-exists`, `not-found`, `invalid-argument`, `corrupt`
 */
export async function restoreSnapshot(options: RestoreOptions): Promise<Restored> {
  const folder = path.resolve(options.folder);
  if (await exists(folder)) {
    throw new SynodError('already-exists', `${folder} already exists; name a new folder to restore into`);
  }
  const source = await openSnapshot(options.file, options.skipHashCheck === true ? 'skipped' : 'required');
  await mkdir(path.dirname(folder), { recursive: true });
  const draft = await mkdtemp(`${folder}.restoring-`);
  try {
    const restored = await fill(draft, source, options);
    await sync(draft);
    await rename(draft, folder);
    await sync(path.dirname(folder));
    return { ...restored, folders: options.members.map((member) => path.join(folder, member)) };
  } catch (error) {
    await rm(draft, { recursive: true, force: true });
    throw error;
  } finally {
    await source.close();
  }
}

async function fill(
  draft: string,
  source: SnapshotSource,
  options: RestoreOptions,
): Promise<Omit<Restored, 'folders'>> {
  const cluster = randomBytes(8).toString('hex');
  const names = [...options.members].sort();
  const members: Member[] = [];
  for (const [index, nodeId] of names.entries()) {
    const data = await DataFolder.open({ folder: path.join(draft, nodeId), nodeId, ...DATA_FOLDER });
    members.push({ replicaId: index + 1, nodeId, incarnation: data.version.incarnation });
    await data.release();
  }
  const storeOf = (nodeId: NodeId): string => path.join(draft, nodeId, TABLES_FOLDER);
  const [first = '', ...others] = names;
  const loaded = await load(path.join(draft, first), source, options);
  for (const nodeId of others) {
    await mkdir(storeOf(nodeId), PRIVATE_FOLDER);
    for (const name of await readdir(storeOf(first))) {
      await copyFile(path.join(storeOf(first), name), path.join(storeOf(nodeId), name));
      await sync(path.join(storeOf(nodeId), name));
    }
    await sync(storeOf(nodeId));
  }
  for (const nodeId of names) {
    const disk = openDisk(path.join(draft, nodeId));
    await writeBootstrapLog(disk, WAL_FOLDER, { group: CONSENSUS_GROUP, members }, RESTORED_THROUGH);
    await new BootstrapStore(disk).write({ clusterId: cluster, members });
  }
  return { cluster, ...loaded };
}

async function load(
  folder: string,
  source: SnapshotSource,
  { bumpRevision, markCompacted }: RestoreOptions,
): Promise<Pick<Restored, 'revision' | 'records' | 'leftOut'>> {
  const store = await TableStore.open(tablesIn(folder));
  try {
    let records = 0;
    for await (const step of source.restore()) {
      records += store.transaction(step);
      if (store.pendingBytes >= FLUSH_BYTES) await store.flush();
    }
    const revision = adaptMeta(store, bumpRevision, markCompacted);
    return { revision: revision.toString(), records, leftOut: source.leftOut };
  } finally {
    await store.close();
  }
}

/**
 * Adjusts the restored metadata: adds `bumpRevision` to the revision and clears the old cluster's alarms. With `markCompacted`, also marks
 * all earlier revisions as compacted. Without `bumpRevision`, the revision rises above all that the old cluster can have issued.
 * @returns the new revision
 */
function adaptMeta(store: Store, bumpRevision: bigint | undefined, markCompacted: boolean): bigint {
  const keySpaces = new KeySpaces(STORE_PREFIX);
  const { clients, cluster } = keySpaces;
  const meta = clients.meta(store);
  const revision =
    bumpRevision === undefined ? revisionAfterRestore(meta.revision, Date.now()) : meta.revision + bumpRevision;
  const compacted = markCompacted || bumpRevision === undefined ? revision : meta.compacted;
  store.transaction((transaction) => {
    clients.setMeta(transaction, { ...meta, revision, compacted, alarms: [], separated: true });
    // A snapshot does not contain the revision of the cluster's own keys. The time in milliseconds is higher than any revision that the old
    // cluster can have reached. So clients that watched these keys there read them again.
    startHistory(cluster, transaction, BigInt(Date.now()));
    keySpaces.writeMeta(transaction);
    const state = {
      appliedThrough: RESTORED_THROUGH,
      snapshotThrough: RESTORED_THROUGH,
      slot: 0,
      term: NO_BALLOT,
    } as const;
    writeGroupState(transaction, CONSENSUS_GROUP, state);
  });
  return revision;
}

async function exists(file: string): Promise<boolean> {
  return stat(file).then(
    () => true,
    () => false,
  );
}

/** Syncs a file to disk. For a folder, syncs its list of files. */
async function sync(name: string): Promise<void> {
  const handle = await open(name, 'r');
  try {
    await syncFile(handle);
  } finally {
    await handle.close();
  }
}
