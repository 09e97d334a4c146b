import { realpath } from 'node:fs/promises';
import path from 'node:path';
import { type BackupFolder, checkEmpty, type Manifest, type OnProgress, saveRows, totalsOf } from '@synod/backup';
import { isS3 } from '@synod/files';
import { LOGICAL_BITS } from '@synod/metadata';
import { UsageError } from '@synod/service-kit';
import { type Rescue, rescue, type RescuedShard, shardsText, StoppedFolders } from '@synod/storage-shard';
import { table } from '../format';
import { countText } from '../units';

export interface FolderOptions {
  readonly dataDir: readonly string[];
  readonly shards?: number;
  readonly allowMissingShards?: boolean;
  readonly allowPartialTransactions?: boolean;
  readonly allowDisputedRows?: boolean;
}

/** Backup that was saved from stopped folders, with the facts about its origin. */
export interface SavedFolders {
  readonly manifest: Manifest;
  readonly rescued: Rescue;
}

interface Surroundings {
  /** Creates the backup's folder. Called only after all checks have passed. */
  readonly create: () => Promise<BackupFolder>;
  /** The backup's folder, which need not exist yet. */
  readonly folder: BackupFolder;
  /** Receives each fact about the folders that belongs in the report, such as a damaged copy. */
  readonly found: (finding: string) => void;
  readonly onProgress: OnProgress;
}

/** Saves the data folders of stopped storage nodes as a backup. */
export async function saveFolders(
  target: string,
  { dataDir, shards: shardCount, ...allowed }: FolderOptions,
  { create, folder, found, onProgress }: Surroundings,
): Promise<SavedFolders> {
  if (!isS3(target)) await checkOutside(target, dataDir);
  await checkEmpty(folder);
  const stopped = await StoppedFolders.open(dataDir, found);
  try {
    const replaying = (fraction: number): void => onProgress({ phase: 'reading', fraction });
    const rescued = await rescue(stopped.folders, { ...allowed, shardCount, found, onProgress: replaying });
    const pages = async function* () {
      for await (const { rows, fraction } of rescued.pages()) {
        onProgress({ phase: 'saving', fraction });
        yield rows;
      }
      await stopped.checkStillStopped();
    };
    const { timestamp, missingShards } = rescued;
    const origin = { clusterId: stopped.clusterId, timestamp, fromFolders: { missingShards } };
    return { manifest: await saveRows(await create(), origin, pages()), rescued };
  } finally {
    await stopped.close();
  }
}

/** Returns the report for `--json`. Timestamps are decimal strings, each with its time beside it. */
export function reportObject({ manifest, rescued }: SavedFolders): Record<string, unknown> {
  const { shardCount, missingShards, inDoubt, tears, rolledBackToTs } = rescued;
  return {
    clusterId: manifest.clusterId,
    timestamp: String(manifest.timestamp),
    ...totalsOf(manifest),
    complete: isWhole(rescued),
    shardCount,
    shards: rescued.shards.map(({ lastWriteTs, isComplete, ...shard }) => ({
      ...shard,
      lastWriteTs: String(lastWriteTs),
      lastWrite: lastWriteTs === 0n ? null : timeOf(lastWriteTs),
      complete: isComplete && shard.rolledBackKeyCount === 0,
      mayBeMissing: missingText({ ...shard, lastWriteTs, isComplete }),
    })),
    missingShards,
    inDoubt,
    tornTransactions: tears.named.map(({ name, commitTs, missingOn, isProven }) => ({
      id: name,
      commitTs: String(commitTs),
      missingOn,
      proven: isProven,
    })),
    outdatedShards: tears.outdated,
    rolledBackTo: rolledBackToTs === undefined ? null : timeOf(rolledBackToTs),
  };
}

/** Returns a table of the shards, and a line for each thing that the backup may lack. */
export function reportText(rescued: Rescue): string {
  const rows = rescued.shards.map((shard) => [
    String(shard.shard),
    shard.nodeId,
    String(shard.keyCount),
    shard.lastWriteTs === 0n ? '-' : timeOf(shard.lastWriteTs),
    String(shard.instance),
    shard.unconfirmed === 0 ? String(shard.fromLog) : `${shard.fromLog} (${shard.unconfirmed} unconfirmed)`,
    missingText(shard),
  ]);
  const heading = ['SHARD', 'COPY OF', 'KEYS', 'LAST WRITE', 'INSTANCE', 'FROM LOG', 'MAY BE MISSING'];
  return `${table([heading, ...rows])}\n${notesOf(rescued).join('\n')}\n`;
}

function notesOf(rescued: Rescue): string[] {
  const { shards, missingShards, inDoubt } = rescued;
  const minority = shards.filter(({ isComplete }) => !isComplete).map(({ shard }) => shard);
  return [
    isWhole(rescued) && 'Every shard was read from a majority of its replicas, so no acknowledged write is missing.',
    minority.length > 0 &&
      `The copies of ${shardsText(minority)} lack whatever the other replicas acknowledged without them. For a node that kept up, this is at most the last moments.`,
    shards.some(({ unconfirmed }) => unconfirmed > 0) &&
      'Unconfirmed entries are included. A few of them may be writes whose clients got no answer.',
    missingShards.length > 0 &&
      `Left out ${shardsText(missingShards)} of ${rescued.shardCount}, with all keys there. Transactions lack their writes to those keys.`,
    inDoubt.committed + inDoubt.aborted > 0 &&
      `Of the transactions in progress, ${inDoubt.committed} had committed and ${inDoubt.aborted} count as aborted.`,
    ...tearNotes(rescued),
  ].filter((note) => note !== false);
}

function tearNotes({ tears: { named, outdated }, rolledBackToTs, shards }: Rescue): string[] {
  const lacking = [...new Set(named.flatMap(({ missingOn }) => missingOn))].sort((a, b) => a - b);
  const verb = named.some(({ isProven }) => isProven) ? 'lack' : 'may lack';
  const causes = [
    named.length > 0 && `The copies of ${shardsText(lacking)} ${verb} transactions that other shards have committed.`,
    outdated.length > 0 && `The copies of ${shardsText(outdated)} are too old to be compared with the others.`,
  ].filter((cause) => cause !== false);
  if (causes.length === 0) return [];
  if (rolledBackToTs === undefined) return [...causes, 'All writes were kept, so transactions may appear in part.'];
  const count = shards.reduce((sum, { rolledBackKeyCount }) => sum + rolledBackKeyCount, 0);
  if (count === 0) return [...causes, 'No saved key had to go back to an earlier value.'];
  return [
    ...causes,
    `So that none appears in part, ${countText(count, 'key')} lost writes made after ${timeOf(rolledBackToTs)}. To keep these writes, save again with --allow-partial-transactions.`,
  ];
}

function missingText({ isComplete, lastWriteTs, rolledBackKeyCount }: RescuedShard): string {
  const parts = [
    !isComplete && (lastWriteTs === 0n ? 'any writes' : 'later writes'),
    rolledBackKeyCount > 0 && `last writes of ${countText(rolledBackKeyCount, 'key')}`,
  ].filter((part) => part !== false);
  return parts.length === 0 ? 'nothing' : parts.join(', ');
}

function isWhole({ shards, missingShards }: Rescue): boolean {
  return missingShards.length === 0 && shards.every((shard) => shard.isComplete && shard.rolledBackKeyCount === 0);
}

function timeOf(ts: bigint): string {
  return new Date(Number(ts >> LOGICAL_BITS)).toISOString();
}

async function checkOutside(target: string, folders: readonly string[]): Promise<void> {
  const real = await realPathOf(path.resolve(target));
  for (const folder of folders) {
    if (`${real}${path.sep}`.startsWith(`${await realPathOf(path.resolve(folder))}${path.sep}`))
      throw new UsageError(`the backup must not lie inside the data folder ${folder}; name a folder elsewhere`);
  }
}

/** Resolves the symbolic links in a path whose end may not exist yet. */
async function realPathOf(file: string): Promise<string> {
  const parent = path.dirname(file);
  return realpath(file).catch(async () =>
    parent === file ? file : path.join(await realPathOf(parent), path.basename(file)),
  );
}
