import { existsSync } from 'node:fs';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { type Log, silentLog, SynodError } from '@synod/runtime';

// A migration passes three stages.
//   1. convert  writes the new store beside the old one, which it only reads
//   2. commit   records the new format in `VERSION`, atomically
//   3. remove   deletes the old store
// After a crash before stage 2, the next start discards the new store and converts again. After a later crash, it repeats stage 3.

/** Copy of a data folder's store into a newer format. */
export interface Conversion {
  /** Subfolder of the old store. */
  readonly reads: string;
  /** Subfolder of the new store. */
  readonly writes: string;
  /**
   * Writes the new store durably. Must not change the old one.
   * @param source path of the subfolder `reads`
   * @param target folder that receives the subfolder `writes`
   */
  readonly run: (source: string, target: string, log: Log) => Promise<void>;
}

/** Step that raises a data folder to a newer format. */
export interface Migration {
  readonly to: number;
  /** Absent if the files of the older format are valid in the newer one. */
  readonly conversion?: Conversion;
}

/** Migrations of a service, by the format that each one raises. */
export type Migrations = Readonly<Partial<Record<number, Migration>>>;

/** Locked data folder that is being migrated. */
interface MigratedFolder {
  readonly folder: string;
  readonly version: { readonly format: number; readonly clusterId?: string };
  recordFormat(format: number): Promise<void>;
}

/**
 * Raises a data folder until no migration is left for its format.
 * @throws {SynodError} the error of a conversion; the folder then has its old files and its old format
 */
export async function migrateFolder(data: MigratedFolder, migrations: Migrations, log: Log): Promise<void> {
  for (const { to, conversion } of migrationsFrom(data.version.format, migrations)) {
    if (conversion !== undefined) await convertInPlace(data, conversion, log);
    await data.recordFormat(to);
    log.info('raised the format of the data folder', { format: to });
  }
  for (const migration of Object.values(migrations)) {
    const oldStore = migration?.conversion?.reads;
    if (oldStore !== undefined) await rm(path.join(data.folder, oldStore), { recursive: true, force: true });
  }
}

/** Store of a stopped node, in the present format. */
export interface MigratedCopy {
  /** Folder that holds the store's subfolder. It is the node's own folder if the store needed no conversion. */
  readonly folder: string;
  /** Removes what the conversions have written. */
  readonly discard: () => Promise<void>;
}

/**
 * Runs the conversions for a stopped node in a scratch folder. Never changes the node's folder, which may be read-only.
 * @param scratchPrefix start of the scratch folder's path
 */
export async function migrateCopy(
  { folder, format }: { readonly folder: string; readonly format: number },
  migrations: Migrations,
  scratchPrefix: string,
): Promise<MigratedCopy> {
  const conversions = [...migrationsFrom(format, migrations)].flatMap(({ conversion }) => conversion ?? []);
  if (conversions.length === 0) return { folder, discard: () => Promise.resolve() };
  const scratch = await mkdtemp(scratchPrefix);
  const discard = (): Promise<void> => rm(scratch, { recursive: true, force: true });
  try {
    for (const [index, { reads, run }] of conversions.entries())
      await run(path.join(index === 0 ? folder : scratch, reads), scratch, silentLog);
  } catch (error) {
    await discard();
    throw error;
  }
  return { folder: scratch, discard };
}

function* migrationsFrom(format: number, migrations: Migrations): Generator<Migration> {
  for (let next = migrations[format]; next !== undefined; next = migrations[next.to]) yield next;
}

async function convertInPlace({ folder, version }: MigratedFolder, conversion: Conversion, log: Log): Promise<void> {
  const source = path.join(folder, conversion.reads);
  const draft = path.join(folder, conversion.writes);
  if ((await namesIn(source)).length === 0) {
    // A node that has joined no cluster may have no store yet.
    if (version.clusterId === undefined) return;
    throw new SynodError('corrupt', `${source} holds no store; restore this node's data folder, or replace the node`);
  }
  const hadDraft = existsSync(draft);
  await emptyFolder(draft);
  log.info('converting the store', { from: source, to: draft });
  try {
    await conversion.run(source, folder, log);
  } catch (error) {
    await (hadDraft ? emptyFolder(draft) : rm(draft, { recursive: true, force: true }));
    throw error;
  }
}

/** Removes the contents of a folder. The folder itself stays, because it may be a link to another disk. */
async function emptyFolder(folder: string): Promise<void> {
  for (const name of await namesIn(folder)) await rm(path.join(folder, name), { recursive: true });
}

async function namesIn(folder: string): Promise<string[]> {
  return existsSync(folder) ? readdir(folder) : [];
}
