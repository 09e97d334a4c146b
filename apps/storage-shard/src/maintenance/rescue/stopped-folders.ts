import { readdir, realpath } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { FORMATS, openDisk, type PointStore, SynodError } from '@synod/runtime';
import { migrateCopy, processUsing, readVersion, type Version } from '@synod/service-kit';
import { TableStore } from '@synod/table-engine';
import { isDamage, type StoppedFolder, refusal } from './best-copies';
import { tablesIn } from '../folders';
import { MIGRATIONS } from '../migrations';

const SERVICE = 'storage-shard';

interface Found {
  readonly folder: string;
  readonly version: Version;
}

/** Data folders of stopped storage nodes of one cluster, open for reading. Nothing in the folders changes, not even a lock file. */
export class StoppedFolders {
  private constructor(
    readonly clusterId: string,
    readonly folders: readonly StoppedFolder[],
  ) {}

  /**
   * Checks and opens the folders. Skips a folder without data, and a damaged store.
   * @throws {SynodError} `failed-precondition` if a folder is in use, is no storage folder, or does not fit the others
   */
  static async open(names: readonly string[], found: (finding: string) => void): Promise<StoppedFolders> {
    const { clusterId, members } = oneCluster(await inspectAll(names, found));
    const folders: StoppedFolder[] = [];
    const opened = new StoppedFolders(clusterId, folders);
    try {
      for (const { folder, version } of members) {
        const { nodeId, incarnation, harm, orderedShard } = version;
        if (harm !== undefined) found(`${nodeId} had found corruption in ${folder}, so other copies go first: ${harm}`);
        const store = await storeOf(folder, version.format, found);
        folders.push({ name: folder, nodeId, incarnation, harm, orderedShard, disk: openDisk(folder), store });
      }
      return opened;
    } catch (error) {
      await opened.close();
      throw error;
    }
  }

  /** Throws if a node was started on one of the folders since they were opened. The data that was read may then be inconsistent. */
  async checkStillStopped(): Promise<void> {
    for (const { name } of this.folders) await checkStopped(name);
  }

  async close(): Promise<void> {
    await Promise.all(this.folders.map(async ({ store }) => store?.close()));
  }
}

async function inspectAll(names: readonly string[], found: (finding: string) => void): Promise<Found[]> {
  const inspected = new Map<string, Found>();
  for (const name of names) {
    const folder = path.resolve(name);
    const real = await realpath(folder).catch((error: NodeJS.ErrnoException) => {
      throw refusal(error.code === 'ENOENT' ? `${folder} does not exist` : `cannot read ${folder}: ${error.message}`);
    });
    if (inspected.has(real)) throw refusal(`${folder} is given twice; name each folder once`);
    inspected.set(real, { folder, version: await inspect(folder) });
  }
  for (const [real, { folder, version }] of inspected) {
    if (version.clusterId === undefined)
      found(`${folder} has no data, because its node has not joined a cluster with it`);
    for (const name of await storageFoldersIn(real)) {
      if (!inspected.has(path.join(real, name)))
        found(`${path.join(folder, name)} has quarantined data; to read it too, add it with --data-dir`);
    }
  }
  return [...inspected.values()];
}

async function inspect(folder: string): Promise<Version> {
  const version = await readVersion(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOTDIR') return undefined;
    throw error instanceof SynodError ? refusal(`${folder} has a damaged VERSION file; leave the folder out`) : error;
  });
  if (version === undefined) throw refusal(`${folder} is no data folder${await adviceFor(folder)}`);
  const { service, format, settingAside } = version;
  if (service !== SERVICE) {
    const instead =
      service === 'consensus' ? '. To save its coordination keys, use "synod snapshot save --data-dir"' : '';
    throw refusal(`${folder} is a data folder of ${service}${await adviceFor(path.dirname(folder))}${instead}`);
  }
  if (format > FORMATS.storageFolder)
    throw refusal(
      `${folder} has format ${format}, this release reads ${FORMATS.storageFolder}; use the release that wrote it`,
    );
  await checkStopped(folder);
  if (settingAside === undefined) return version;
  const quarantine = path.join(folder, settingAside);
  throw refusal(
    `${folder} was being quarantined; copy ${quarantine}, add the subfolders that are still in ${folder} to the copy, and give the copy instead`,
  );
}

async function checkStopped(folder: string): Promise<void> {
  if ((await processUsing(folder)) === undefined) return;
  throw refusal(
    `${folder} is in use by a running node; stop the node first, or save a working cluster without --data-dir`,
  );
}

/** Returns the end of a sentence that names the storage folders inside `parent`, such as the folder of `synod up`. */
async function adviceFor(parent: string): Promise<string> {
  const flags = (await storageFoldersIn(parent)).map((name) => `--data-dir ${path.join(parent, name)}`);
  return `; give the folders of storage nodes${flags.length === 0 ? '' : `: ${flags.join(' ')}`}`;
}

/** Returns the names of the subfolders that are storage folders with data. */
async function storageFoldersIn(parent: string): Promise<string[]> {
  const names: string[] = [];
  for (const name of await readdir(parent).catch(() => [])) {
    const version = await readVersion(path.join(parent, name)).catch(() => undefined);
    if (version?.service === SERVICE && version.clusterId !== undefined) names.push(name);
  }
  return names.sort();
}

function oneCluster(found: readonly Found[]): { clusterId: string; members: Found[] } {
  const members = found.filter(({ version }) => version.clusterId !== undefined);
  const [first] = members;
  const clusterId = first?.version.clusterId;
  if (first === undefined || clusterId === undefined) throw refusal('none of the folders has data');
  const other = members.find(({ version }) => version.clusterId !== clusterId);
  if (other === undefined) return { clusterId, members };
  throw refusal(
    `${first.folder} belongs to cluster ${clusterId}, but ${other.folder} to cluster ${other.version.clusterId}; give the folders of one cluster`,
  );
}

async function storeOf(
  folder: string,
  format: number,
  found: (finding: string) => void,
): Promise<PointStore | undefined> {
  try {
    return await openStoppedStore(folder, format);
  } catch (error) {
    if (!isDamage(error)) throw error;
    found(`the store in ${folder} is damaged, so only its log is used: ${error.message}`);
    return undefined;
  }
}

/**
 * Opens the store in the data folder of a stopped node. Never changes the folder, which may be read-only. Transactions stay in memory.
 * A store of an older format is converted in the system's temporary folder first, and `close` removes that copy.
 *
 * A read returns the right answer or throws `corrupt`.
 * @param format format of the data folder
 * @throws {SynodError} `corrupt` if the store is missing or damaged
 */
export async function openStoppedStore(folder: string, format: number): Promise<PointStore> {
  const copy = await migrateCopy({ folder, format }, MIGRATIONS, path.join(tmpdir(), 'synod-stopped-'));
  try {
    const store = await TableStore.open({ ...tablesIn(copy.folder), mode: 'read-only' });
    const close = store.close.bind(store);
    return Object.assign(store, { close: () => close().finally(copy.discard) });
  } catch (error) {
    await copy.discard();
    throw error;
  }
}
