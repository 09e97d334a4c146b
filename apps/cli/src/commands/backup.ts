import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { isShardCount } from '@synod/consistent-hashing';
import { type Manifest, type OnProgress, restoreBackup, saveBackup, totalsOf, verifyBackup } from '@synod/backup';
import { LOGICAL_BITS } from '@synod/metadata';
import { type Disk, type ErrorKind, openDisk, SynodError } from '@synod/runtime';
import { UsageError } from '@synod/service-kit';
import type { FolderOptions } from '../backup-of-folders';
import { repeated } from '../security/repeated';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { progressBar } from '../terminal';
import { countText, durationText, sizeText } from '../units';

/** Kinds of error that only interrupt a restore. Running the same command again resumes the restore. */
const INTERRUPTIONS: readonly ErrorKind[] = ['unavailable', 'overloaded', 'outcome-unknown', 'no-space'];

type SaveOptions = EndpointOptions & Partial<FolderOptions> & { readonly json?: boolean };

export function backupCommand(): Command {
  const backup = new Command('backup').description('Save the store to a folder, and restore it into a new cluster.');
  withEndpoints(backup.command('save'))
    .description('Save all keys as they are at one moment. Clients can continue to write.')
    .argument('<folder>', 'a new or empty folder')
    .optionsGroup('After a disaster, without a cluster:')
    .addOption(
      new Option('--data-dir <folder>', 'data folder of a stopped storage node; give every folder that is left')
        .argParser(repeated)
        .conflicts(['endpoints', 'certsDir', 'user', 'credentials', 'cacert', 'cert', 'key']),
    )
    .option('--allow-missing-shards', 'leave out the shards that none of the folders has')
    .option('--allow-partial-transactions', 'keep all writes, even if an older copy lacks part of a transaction')
    .option('--shards <count>', 'number of shards of the lost cluster, if the keys do not show it', shardCount)
    .option('--json', 'print the report as one JSON object')
    .action(save);
  backup
    .command('verify')
    .description('Check that a backup is complete and undamaged. Needs no cluster.')
    .argument('<folder>')
    .action(verify);
  withEndpoints(backup.command('restore'))
    .description('Write a backup into an empty store of any size, or continue an interrupted restore.')
    .argument('<folder>')
    .action(restore);
  return backup;
}

async function save(folder: string, { dataDir, ...options }: SaveOptions): Promise<void> {
  if (dataDir !== undefined) return saveStopped(folder, { ...options, dataDir });
  const { allowMissingShards, allowPartialTransactions, shards, json } = options;
  if ((allowMissingShards ?? allowPartialTransactions ?? shards ?? json) !== undefined)
    throw new UsageError('--allow-missing-shards, --allow-partial-transactions, --shards and --json need a --data-dir');
  const manifest = await withClient(options, async (client) => {
    const disk = await createBackupFolder(folder);
    return withBar((onProgress) => saveBackup(client.store, disk, { onProgress }));
  });
  process.stdout.write(`Saved ${summaryOf(manifest)}.\n`);
}

async function saveStopped(folder: string, options: SaveOptions & FolderOptions): Promise<void> {
  // Only this command needs the code of the storage nodes.
  const { reportObject, reportText, saveFolders } = await import('../backup-of-folders.js');
  const warnings: string[] = [];
  const warn = (warning: string): void => void warnings.push(warning);
  const saved = await withBar((onProgress) =>
    saveFolders(folder, options, { create: () => createBackupFolder(folder), warn, onProgress }),
  ).finally(() => {
    for (const warning of warnings) process.stderr.write(`warning: ${warning.replaceAll(/\p{Cc}/gu, ' ')}\n`);
  });
  if (options.json === true) process.stdout.write(`${JSON.stringify({ ...reportObject(saved), warnings })}\n`);
  else process.stdout.write(`${reportText(saved.rescued)}Saved ${summaryOf(saved.manifest)}.\n`);
}

async function createBackupFolder(folder: string): Promise<Disk> {
  // The backup contains the data of all users, without encryption.
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await openDisk(path.dirname(path.resolve(folder))).syncDirectory('');
  return openDisk(folder);
}

function shardCount(given: string): number {
  if (/^\d+$/.test(given) && isShardCount(Number(given))) return Number(given);
  throw new InvalidArgumentError('expected a power of two up to 16384');
}

async function verify(folder: string): Promise<void> {
  const manifest = await withBar((onProgress) => verifyBackup(openDisk(folder), onProgress));
  process.stdout.write(`The backup is intact: ${summaryOf(manifest)}.\n`);
}

async function restore(folder: string, options: EndpointOptions): Promise<void> {
  const { written, earlier, expired, conflicting } = await withClient(options, (client) =>
    withBar((onProgress) => restoreBackup(client.store, openDisk(folder), onProgress)).catch(explainInterruption),
  );
  if (earlier > 0) process.stdout.write(`Continued an interrupted restore after ${countText(earlier, 'key')}.\n`);
  process.stdout.write(`Restored ${countText(written, 'key')}.\n`);
  if (expired > 0) process.stdout.write(`Left out ${countText(expired, 'expired key')}.\n`);
  if (conflicting === 0) return;
  throw new SynodError(
    'conflict',
    `other clients wrote ${countText(conflicting, 'key')} during the restore, and their values were kept; ` +
      'for an exact copy, stop these clients and restore into a new cluster',
  );
}

function explainInterruption(error: unknown): never {
  if (!(error instanceof SynodError) || !INTERRUPTIONS.includes(error.kind)) throw error;
  throw new SynodError(error.kind, `the restore was interrupted (${error.message}); run the same command to continue`, {
    cause: error,
  });
}

function summaryOf(manifest: Manifest): string {
  const { keyCount, bytes } = totalsOf(manifest);
  const time = new Date(Number(manifest.timestamp >> LOGICAL_BITS)).toISOString();
  const missingCount = manifest.fromFolders?.missingShards.length ?? 0;
  const without = missingCount === 0 ? '' : `, without ${countText(missingCount, 'shard')}`;
  return `${countText(keyCount, 'key')} (${sizeText(bytes)}) of cluster ${manifest.clusterId} as of ${time}${without}`;
}

/** Shows the progress of `work` and the time left, if stderr is a terminal. */
async function withBar<T>(work: (onProgress: OnProgress) => Promise<T>): Promise<T> {
  const bar = progressBar(process.stderr, 'starting');
  let start = { phase: 'starting', fraction: 0, atMs: 0 };
  try {
    return await work(({ phase, fraction }) => {
      const atMs = performance.now();
      if (phase !== start.phase) start = { phase, fraction, atMs };
      const leftMs = ((atMs - start.atMs) * (1 - fraction)) / (fraction - start.fraction);
      const left = fraction > start.fraction ? `, about ${durationText(Math.ceil(leftMs / 1_000) * 1_000)} left` : '';
      bar.update(fraction, `${phase} ${Math.floor(fraction * 100)}%${left}`);
    });
  } finally {
    bar.stop();
  }
}
