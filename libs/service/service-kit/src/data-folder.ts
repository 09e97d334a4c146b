import { randomBytes } from 'node:crypto';
import { lstat, mkdir, open, readdir, readFile, readlink, rename, symlink } from 'node:fs/promises';
import path from 'node:path';
import { invariant } from '@synod/invariant';
import * as z from 'zod';
import {
  type FolderLock,
  GIT_IGNORE,
  lockFolder,
  type LockHolder,
  lockHolder,
  type Log,
  makePrivate,
  PRIVATE_FILE,
  PRIVATE_FOLDER,
  silentLog,
  STORE_VERSION,
  syncFile,
  syncFolder,
  SynodError,
} from '@synod/runtime';
import { migrateFolder, type Migrations } from './migration';

/** Contents of the `VERSION` file, which records the format and the owner of a data folder. */
export interface Version {
  readonly format: number;
  readonly service: string;
  readonly nodeId: string;
  /**
   * Random id of the data in this folder. The folder gets a new id when its data is moved to quarantine. Other nodes then treat the folder
   * as a new disk.
   */
  readonly incarnation: string;
  /** Id of the cluster that the node has joined. Absent until the node has joined one. */
  readonly clusterId?: string;
  /** Id of the cluster that the node must rejoin after its data was quarantined. Absent once the node has rejoined. */
  readonly returnsTo?: string;
  /** Incarnation id reserved for this data folder, to be used after its data is quarantined. Absent until an id is reserved. */
  readonly nextIncarnation?: string;
  /** Highest store version that a storage node has seen in its cluster. The folder may hold data that needs this version. */
  readonly storeVersion?: number;
  /** Number of the cluster's ordered shard, whether or not this node has a replica. A rescue then notices if all copies are missing. */
  readonly orderedShard?: number | undefined;
  /** Description of the corruption that the node found in its data. */
  readonly harm?: string;
  /** Name of the quarantine folder while files are being moved there. Absent at all other times. */
  readonly settingAside?: string;
}

/** Formats of a service's data folders. */
export interface FolderFormats {
  /** Newest format. A folder gets it when the upgrade of its cluster is finalized. */
  readonly format: number;
  /** Format of a new or migrated folder, which the previous release opens too. By default, it is `format`. */
  readonly initialFormat?: number;
  /** Migrations of the formats below `initialFormat`. A folder of any other older format is rejected. */
  readonly migrations?: Migrations;
}

/** Identity and supported data formats of the node that opens a data folder. */
type Owner = FolderFormats & Pick<Version, 'service' | 'nodeId'>;

const FILE = 'VERSION';
const LOCK = 'LOCK';
/** Subfolder for the certificates that the service generates for itself. Quarantining the data folder does not move these certificates. */
export const FIXTURES = 'fixtures';
const QUARANTINE = /^harmed-\d+$/;
/** Maximum number of quarantine folders in a data folder. Quarantine folders are never deleted automatically. */
const QUARANTINES_MAX = 2;

const versionSchema = z.object({
  format: z.number().int(),
  service: z.string(),
  nodeId: z.string(),
  incarnation: z.string().min(1),
  clusterId: z.string().min(1).optional(),
  returnsTo: z.string().min(1).optional(),
  nextIncarnation: z.string().min(1).optional(),
  storeVersion: z.number().int().optional(),
  orderedShard: z.number().int().optional(),
  harm: z.string().min(1).optional(),
  settingAside: z.string().regex(QUARANTINE).optional(),
});

/** Returns the process that uses a data folder; undefined if no process does. Changes nothing, and works on a read-only file system. */
export function processUsing(folder: string): Promise<LockHolder | undefined> {
  return lockHolder(folder, LOCK);
}

/**
 * Data folder of a node, locked by this process.
 * Invariant `old-disk-or-new-one`: a crash leaves the folder in one of two states. Either it has all its data and its old incarnation id,
 * or it is empty and has a new incarnation id.
 */
export class DataFolder {
  /** Path in the folder that other accounts can still use, because its mode could not be changed. */
  stillOpen: string | undefined;
  private saved = Promise.resolve();

  private constructor(
    readonly folder: string,
    private readonly lock: FolderLock,
    private current: Version,
    private readonly formats: FolderFormats,
    /** Whether the folder was empty when this process opened it. */
    readonly wasEmpty: boolean,
  ) {}

  get version(): Version {
    return this.current;
  }

  /** Locks the data folder of a node, and migrates it. Throws the errors of `lock` and `migrate`. */
  static async open(options: Owner & { readonly folder: string; readonly log?: Log }): Promise<DataFolder> {
    const data = await DataFolder.lock(options);
    try {
      await data.migrate(options.log ?? silentLog);
      return data;
    } catch (error) {
      await data.release();
      throw error;
    }
  }

  /**
   * Locks the data folder of a node, and makes it private. An empty folder gets a new random id, the `incarnation` of the VERSION file.
   * @throws {SynodError} `failed-precondition` in these cases; the message is one line and explains what to do:
   * - Another process uses the folder.
   * - The folder belongs to another service, node or format.
   * - The folder contains files, but no VERSION file.
   */
  static async lock(options: Owner & { readonly folder: string }): Promise<DataFolder> {
    const folder = path.resolve(options.folder);
    await createFolder(folder);
    const lock = await lockFolder(folder, LOCK);
    try {
      const data = await DataFolder.read(folder, lock, options);
      // Only now is the folder known to be this node's. Also, 0.5.0 refuses a folder that has `.gitignore` but no VERSION.
      data.stillOpen = (await makePrivate(folder)).stillOpen;
      return data;
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /**
   * Opens the data folder of a stopped node for reading. Accepts the folder of any node. Does not create a missing folder, finish
   * an interrupted quarantine, or migrate (see `migrateCopy`).
   * @throws {SynodError} `failed-precondition` in these cases:
   * - Another process uses the folder.
   * - The folder belongs to another service or format.
   * - The folder has no VERSION file.
   * - A quarantine was interrupted.
   */
  static async openReadOnly(options: FolderFormats & { folder: string; service: string }): Promise<DataFolder> {
    const folder = path.resolve(options.folder);
    const found = await readVersion(folder);
    if (found === undefined) throw rejection(`${folder} has no VERSION: it is not a data folder`);
    checkOwner(folder, found, { ...options, nodeId: found.nodeId });
    const lock = await lockFolder(folder, LOCK);
    try {
      // Read the file again, because the node may have changed it before this process got the lock.
      const version = (await readVersion(folder)) ?? found;
      if (version.settingAside !== undefined) {
        throw rejection(
          `${folder} is being quarantined: some of its files are in ${path.join(folder, version.settingAside)} already; start its node to finish the quarantine`,
        );
      }
      return new DataFolder(folder, lock, version, options, false);
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  private static async read(folder: string, lock: FolderLock, wanted: Owner): Promise<DataFolder> {
    const found = await readVersion(folder);
    if (found !== undefined) {
      checkOwner(folder, found, wanted);
      const data = new DataFolder(folder, lock, found, wanted, false);
      // If a crash interrupted a quarantine, finish it now.
      await data.finishQuarantine();
      return data;
    }
    const foreignFiles = (await readdir(folder)).filter(
      (name) => name !== LOCK && name !== GIT_IGNORE && !name.startsWith(`${FILE}.`),
    );
    if (foreignFiles.length > 0) {
      throw rejection(
        `${folder} holds files (${foreignFiles[0]} …) but no VERSION: it is not a data folder; use an empty one`,
      );
    }
    const { service, nodeId, initialFormat: format = wanted.format } = wanted;
    const version: Version = { service, nodeId, format, incarnation: drawIncarnation() };
    await writeVersion(folder, version);
    return new DataFolder(folder, lock, version, wanted, true);
  }

  /**
   * Raises a folder of an older format, which may take minutes. Must be called before the store is opened.
   * @throws {SynodError} `corrupt` if the old store is damaged or missing; `outcome-unknown` if the disk has no room for the new one. The
   * folder is then unchanged.
   */
  migrate(log: Log): Promise<void> {
    return migrateFolder(this, this.formats.migrations ?? {}, log);
  }

  /**
   * Stores the id of the cluster that the node has joined. A folder never changes its cluster.
   * @throws {SynodError} `failed-precondition` if the folder belongs to another cluster
   */
  async join(clusterId: string): Promise<void> {
    if (this.current.clusterId === clusterId) return;
    if (this.current.clusterId !== undefined) {
      throw rejection(
        `${this.folder} belongs to cluster ${this.current.clusterId}, not to ${clusterId}; use its own data folder, or the right --consensus`,
      );
    }
    const { returnsTo, ...rest } = this.current;
    if (returnsTo !== undefined && returnsTo !== clusterId) {
      throw rejection(
        `${this.folder} must rejoin cluster ${returnsTo}, not ${clusterId}; check the addresses of the cluster`,
      );
    }
    this.current = { ...rest, clusterId };
    await this.save();
  }

  /** Returns the names of the quarantine folders that contain data. */
  async quarantines(): Promise<string[]> {
    const held = await Promise.all(
      (await readdir(this.folder))
        .filter((name) => QUARANTINE.test(name))
        .map(async (name) =>
          (await readdir(path.join(this.folder, name))).some((file) => file !== FILE) ? [name] : [],
        ),
    );
    return held.flat().sort();
  }

  /**
   * Checks that the data folder has not reached its limit of quarantine folders.
   * @throws {SynodError} `failed-precondition` if there are already `QUARANTINES_MAX`
   */
  async checkQuarantineRoom(): Promise<void> {
    const before = await this.quarantines();
    if (before.length < QUARANTINES_MAX) return;
    throw rejection(
      `${this.folder} has ${before.length} quarantines already (${before.join(', ')}); check the disk, and move these folders away`,
    );
  }

  /** Raises the folder's format. Releases that lack the format reject the folder from then on. */
  async recordFormat(format: number): Promise<void> {
    if (format <= this.current.format) return;
    this.current = { ...this.current, format };
    await this.save();
  }

  /** Stores the cluster's store version. Once the upgrade is finalized, the folder gets the newest format, which the previous release rejects. */
  async recordStoreVersion(storeVersion: number): Promise<void> {
    if (storeVersion >= STORE_VERSION) await this.recordFormat(this.formats.format);
    if (storeVersion <= (this.current.storeVersion ?? 0)) return;
    this.current = { ...this.current, storeVersion };
    await this.save();
  }

  async recordOrderedShard(orderedShard: number): Promise<void> {
    if (orderedShard === this.current.orderedShard) return;
    this.current = { ...this.current, orderedShard };
    await this.save();
  }

  /** Writes a description of the corruption to the VERSION file, so that the node sees it at the next startup. */
  async recordCorruption(description: string): Promise<void> {
    this.current = { ...this.current, harm: description };
    await this.save();
  }

  /** Reserves the incarnation id that the data folder will use after quarantine. The id is persisted, so repeated calls return the same one. */
  async reserveIncarnation(): Promise<string> {
    const { nextIncarnation = drawIncarnation() } = this.current;
    if (this.current.nextIncarnation === undefined) {
      this.current = { ...this.current, nextIncarnation };
      await this.save();
    }
    return nextIncarnation;
  }

  /**
   * Moves all data into a quarantine folder, and gives the data folder a new id (see `reserveIncarnation`). The files must not be open.
   * @returns the name of the quarantine folder
   * @throws {SynodError} `failed-precondition` if there are too many quarantine folders already
   */
  async quarantine(): Promise<string> {
    const incarnation = await this.reserveIncarnation();
    invariant(incarnation !== this.current.incarnation, 'old-disk-or-new-one', () => `${incarnation} is the old one`);
    await this.checkQuarantineRoom();
    const taken = await this.quarantines();
    const name = Array.from({ length: QUARANTINES_MAX + 1 }, (_, index) => `harmed-${index + 1}`).find(
      (each) => !taken.includes(each),
    ) as string;
    const target = path.join(this.folder, name);
    await createFolder(target);
    // Write a VERSION file into the quarantine folder, so that it is a complete data folder and can be inspected.
    await writeVersion(target, this.current);
    const { format, service, nodeId, clusterId, returnsTo = clusterId } = this.current;
    const cluster = returnsTo === undefined ? {} : { returnsTo };
    this.current = { format, service, nodeId, incarnation, ...cluster, settingAside: name };
    await this.save();
    await this.finishQuarantine();
    return name;
  }

  private async finishQuarantine(): Promise<void> {
    const { settingAside, ...rest } = this.current;
    if (settingAside === undefined) return;
    const target = path.join(this.folder, settingAside);
    for (const name of await readdir(this.folder)) {
      if ([LOCK, FIXTURES, GIT_IGNORE].includes(name) || name.startsWith(FILE) || QUARANTINE.test(name)) continue;
      const file = path.join(this.folder, name);
      if ((await lstat(file)).isSymbolicLink()) await quarantineLinked(file, settingAside);
      else await rename(file, path.join(target, name));
    }
    await syncFolder(target);
    await syncFolder(this.folder);
    this.current = rest;
    await writeVersion(this.folder, rest);
  }

  async release(): Promise<void> {
    await this.lock.release();
  }

  /** Writes `VERSION` after all earlier writes, because they share one draft file. */
  private save(): Promise<void> {
    const write = (): Promise<void> => writeVersion(this.folder, this.current);
    return (this.saved = this.saved.then(write, write));
  }
}

/**
 * Quarantines the files in a symlinked folder. The link's target may be on another disk, so the files are moved into a new subfolder of the
 * target. The main quarantine folder gets a symbolic link to that subfolder.
 */
async function quarantineLinked(link: string, quarantine: string): Promise<void> {
  const folder = await readlink(link);
  const target = path.join(folder, quarantine);
  await createFolder(target);
  for (const name of await readdir(folder)) {
    if (!QUARANTINE.test(name)) await rename(path.join(folder, name), path.join(target, name));
  }
  await syncFolder(target);
  await syncFolder(folder);
  await symlink(target, path.join(path.dirname(link), quarantine, path.basename(link))).catch(
    (error: NodeJS.ErrnoException) => {
      // An earlier attempt has created the link.
      if (error.code !== 'EEXIST') throw error;
    },
  );
}

function drawIncarnation(): string {
  return randomBytes(8).toString('hex');
}

/** Creates a private folder and its parents, and syncs the new directory entries. */
export async function createFolder(folder: string): Promise<void> {
  try {
    const first = await mkdir(folder, PRIVATE_FOLDER);
    if (first === undefined) return;
    for (let made = folder; made.length >= first.length; made = path.dirname(made))
      await syncFolder(path.dirname(made));
  } catch (cause) {
    throw new SynodError('failed-precondition', `${folder} cannot be a data folder: ${(cause as Error).message}`, {
      cause,
    });
  }
}

function rejection(message: string): SynodError {
  return new SynodError('failed-precondition', message);
}

function checkOwner(folder: string, found: Version, wanted: Owner): void {
  if (found.service !== wanted.service) {
    throw rejection(`${folder} is a data folder of ${found.service}, not of ${wanted.service}; use another --data-dir`);
  }
  const isPresent = found.format >= (wanted.initialFormat ?? wanted.format) && found.format <= wanted.format;
  if (!isPresent && wanted.migrations?.[found.format] === undefined) {
    throw rejection(
      `${folder} has format ${found.format}, this release reads ${wanted.format}; start the release that wrote it`,
    );
  }
  if (found.nodeId !== wanted.nodeId) {
    throw rejection(
      `${folder} belongs to node ${found.nodeId}, not to ${wanted.nodeId}; use another --data-dir or --node-id`,
    );
  }
}

/**
 * Returns the `VERSION` file of a folder; undefined if there is none. Takes no lock.
 * @throws {SynodError} `corrupt` if the file is damaged
 */
export async function readVersion(folder: string): Promise<Version | undefined> {
  let text: string;
  try {
    text = await readFile(path.join(folder, FILE), 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
  try {
    const { clusterId, returnsTo, nextIncarnation, storeVersion, harm, settingAside, ...rest } = versionSchema.parse(
      JSON.parse(text),
    );
    return {
      ...rest,
      ...(clusterId === undefined ? {} : { clusterId }),
      ...(returnsTo === undefined ? {} : { returnsTo }),
      ...(nextIncarnation === undefined ? {} : { nextIncarnation }),
      ...(storeVersion === undefined ? {} : { storeVersion }),
      ...(harm === undefined ? {} : { harm }),
      ...(settingAside === undefined ? {} : { settingAside }),
    };
  } catch {
    throw new SynodError('corrupt', `${path.join(folder, FILE)} is damaged; restore it from a backup of the folder`);
  }
}

/**
 * Writes the VERSION file atomically: writes a draft, syncs it, renames it, and syncs the folder. After a crash, either the old or the new
 * version exists.
 */
async function writeVersion(folder: string, version: Version): Promise<void> {
  const draft = path.join(folder, `${FILE}.draft`);
  const file = await open(draft, 'w', PRIVATE_FILE.mode);
  await file.writeFile(`${JSON.stringify(version, null, 2)}\n`);
  await syncFile(file);
  await file.close();
  await rename(draft, path.join(folder, FILE));
  await syncFolder(folder);
}
