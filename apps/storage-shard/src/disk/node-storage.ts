import { rm } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Log, SynodError } from '@synod/runtime';
import { DataFolder } from '@synod/service-kit';
import { LevelStore } from '@synod/store';
import { migrateStore } from './migration';

/** Format of the data folder. Format 1 kept the store in LMDB. */
const FORMAT = 2;
const LMDB_FOLDER = 'store';
const LEVEL_FOLDER = 'level';
/** Pause between two scrub steps. Keeps the scrub near 1% of one processor. */
const SCRUB_STEP_PAUSE_MS = 250;
const SCRUB_PASS_PAUSE_MS = 600_000;

export interface NodeStorageOptions {
  readonly folder: string;
  readonly nodeId: string;
  readonly log: Log;
  /** Called if the store is corrupt or cannot be read. The process must then end. */
  readonly failed: (error: unknown) => void;
}

/** Locked data folder of a storage node, with its open store. */
export interface NodeStorage {
  readonly data: DataFolder;
  readonly store: LevelStore;
  close(): Promise<void>;
}

/**
 * Opens the data folder and its store, and scrubs the store in the background. Migrates a folder of an earlier format first.
 * @throws {SynodError} `corrupt` if this start or an earlier run has found corruption; see also `DataFolder.open`
 */
export async function openNodeStorage(options: NodeStorageOptions): Promise<NodeStorage> {
  const { folder, nodeId, failed } = options;
  const data = await DataFolder.open({ folder, service: 'storage-shard', nodeId, format: FORMAT, oldestFormat: 1 });
  let recorded: Promise<void> | undefined;
  const onCorruption = ({ message }: SynodError): void => {
    recorded ??= data.recordCorruption(message).then(() => failed(corruptFolder(message)), failed);
  };
  const release = async (): Promise<void> => {
    await recorded;
    await data.release();
  };
  const store = await openCurrentStore(data, options.log, onCorruption).catch(async (error: unknown) => {
    await release();
    throw error;
  });
  const closing = new AbortController();
  const scrubbing = scrubForever(store, closing.signal).catch((error: unknown) => {
    if (!closing.signal.aborted && recorded === undefined) failed(error);
  });
  const close = async (): Promise<void> => {
    closing.abort();
    await scrubbing;
    await store.close();
    await release();
  };
  return { data, store, close };
}

async function openCurrentStore(
  data: DataFolder,
  log: Log,
  onCorruption: (found: SynodError) => void,
): Promise<LevelStore> {
  if (data.version.harm !== undefined) throw corruptFolder(data.version.harm);
  const [lmdbFolder, folder] = [path.join(data.folder, LMDB_FOLDER), path.join(data.folder, LEVEL_FOLDER)];
  if (data.version.format < FORMAT) {
    await migrateStore(lmdbFolder, folder, log);
    // This atomic write commits the migration. Until then, the earlier release can still use the folder.
    await data.recordFormat(FORMAT);
  }
  await rm(lmdbFolder, { recursive: true, force: true });
  return LevelStore.open({ folder, log, onCorruption });
}

async function scrubForever(store: LevelStore, signal: AbortSignal): Promise<never> {
  for (;;) {
    await store.scrub(() => sleep(SCRUB_STEP_PAUSE_MS, undefined, { signal }));
    await sleep(SCRUB_PASS_PAUSE_MS, undefined, { signal });
  }
}

function corruptFolder(finding: string): SynodError {
  return new SynodError(
    'corrupt',
    `${finding}; this node stays down and the other replicas serve its shards; check the disk, and see "The disk of a storage node" in docs/operations.md`,
  );
}
