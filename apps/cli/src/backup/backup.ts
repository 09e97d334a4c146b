import { Command, InvalidArgumentError, Option } from 'commander';
import { isShardCount } from '@synod/consistent-hashing';
import { checkEmpty, saveBackup } from '@synod/backup';
import { BackupClient } from '@synod/metadata';
import { UsageError } from '@synod/service-kit';
import { createBackupFolder, openFolder, summaryOf, withBar } from './folder';
import { addFollowCommand } from './follow';
import { addInspectCommands } from './inspect';
import { parseMoment } from './moments';
import { restore, type RestoreOptions } from './restore';
import { type CollectionOptions, restoreOneCollection } from './restore-collection';
import { addForgetCommand, recordSaved } from './record/record';
import type { FolderOptions } from './stopped-folders';
import { repeated } from '../security/repeated';
import { checkNoNamespace, type EndpointOptions, withClient, withEndpoints, withNamespace } from '../session';

type SaveOptions = EndpointOptions & Partial<FolderOptions> & { readonly storeOnly?: boolean; readonly json?: boolean };

const SAVE_HELP = `
If one change was acknowledged before another began, no backup has the second without the first. A
backup holds all namespaces, so the command refuses to run while SYNOD_NAMESPACE is set. After an
interruption, start again with an empty folder.

Examples:
  synod backup save /mnt/vault/monday
  synod backup save s3://vault/monday --store-only`;

const RESTORE_HELP = `
Start your applications only afterwards. If a client writes a key before the restore does, its value
stays, and the exit code is 1. The new cluster refuses clients that had connected to the old one, so
restart them. The restore writes the users, but does not turn on authentication. After
--allow-missing-shards, records may lack their parents; "synod collection check" finds them.

The restore checks all files before its first write, and needs room in TMPDIR meanwhile:
  - Up to about 400,000 changes since the full backup: for these changes. It keeps the full backup
    there too if that takes at most a tenth of the free space, and otherwise reads it twice.
  - With more changes: for the full backup and twice the changes.
  - With --collection: only for that collection.

Examples:
  synod backup restore /mnt/vault/monday --endpoints new1:2379
  synod backup restore s3://vault/main --at 2027-01-31T11:59:00Z --collection orders --as oldOrders`;

export function backupCommand(): Command {
  const backup = new Command('backup').description(
    'Save the cluster to a folder or to S3, and restore all of it or one collection.',
  );
  withEndpoints(backup.command('save'))
    .description(
      'Save the store, coordination keys, users, quotas and settings at one moment. Clients can continue to write.',
    )
    .argument('<folder>', 'a new or empty folder, or s3://BUCKET/FOLDER')
    .option('--store-only', 'leave out the coordination keys, users, quotas and settings')
    .optionsGroup('After a disaster, without a cluster:')
    .addOption(
      new Option('--data-dir <folder>', 'data folder of a stopped storage node; give every folder that is left')
        .argParser(repeated)
        .conflicts(['endpoints', 'certsDir', 'user', 'credentials', 'cacert', 'cert', 'key']),
    )
    .option('--allow-missing-shards', 'leave out the shards that none of the folders has')
    .option('--allow-partial-transactions', 'keep all writes, even if an older copy lacks part of a transaction')
    .option('--allow-disputed-rows', "take one node's rows where the replicas differed without a majority")
    .option('--shards <count>', 'number of shards of the lost cluster, if the keys do not show it', shardCount)
    .option('--json', 'print the report as one JSON object')
    .addHelpText('after', SAVE_HELP)
    .action(save);
  addFollowCommand(backup);
  addForgetCommand(backup);
  addInspectCommands(backup);
  withNamespace(backup.command('restore'))
    .description(
      'Write a backup into an empty cluster, or one collection into a running one. Repeat it after an interruption.',
    )
    .argument('<folder>')
    .option(
      '--at <time>',
      'moment of a followed folder, such as 2027-01-31T14:05:00Z; by default the latest',
      parseMoment,
    )
    .option('--store-only', 'leave out the coordination keys, users, quotas and settings')
    .option('--keep-own', "if the cluster has coordination keys or users of its own, leave out the backup's")
    .option('--allow-older-users', 'in a folder that 0.5.0 has followed, take the users of the last full backup')
    .option('--allow-open-cluster', 'restore the backup of a secure cluster into one that checks no users')
    .option('--allow-missing-shards', 'restore a backup that was saved without some shards')
    .option('--collection <name>', 'restore only this collection, with its indexes and rules; never overwrites one')
    .option('--as <name>', 'with --collection: name of the new collection; by default the same')
    .option('--without-references', 'with --collection: leave out its references, so that no parent needs to exist')
    .addHelpText('after', RESTORE_HELP)
    .action(restoreChosen);
  return backup;
}

function restoreChosen(
  folder: string,
  { collection, ...options }: RestoreOptions & Partial<CollectionOptions>,
  command: Command,
): Promise<void> {
  if (collection !== undefined) return restoreOneCollection(folder, { ...options, collection });
  if (options.as !== undefined) throw new UsageError('--as needs --collection');
  if (options.withoutReferences !== undefined) throw new UsageError('--without-references needs --collection');
  if (command.getOptionValueSource('namespace') === 'cli')
    throw new UsageError('--namespace needs --collection; a whole backup restores all namespaces');
  checkNoNamespace('a backup');
  return restore(folder, options);
}

async function save(folder: string, { dataDir, ...options }: SaveOptions): Promise<void> {
  checkNoNamespace('a backup');
  if (dataDir !== undefined) return saveStopped(folder, { ...options, dataDir });
  const { allowMissingShards, allowPartialTransactions, allowDisputedRows, shards, json } = options;
  if ((allowMissingShards ?? allowPartialTransactions ?? allowDisputedRows ?? shards ?? json) !== undefined)
    throw new UsageError(
      '--allow-missing-shards, --allow-partial-transactions, --allow-disputed-rows, --shards and --json need a --data-dir',
    );
  await checkEmpty(openFolder(folder));
  const manifest = await withClient(options, async ({ store, etcd }) => {
    const coordination = options.storeOnly === true ? undefined : new BackupClient(etcd);
    // A caller without the role root, or a leader of an earlier release, is refused before the folder exists.
    await coordination?.changes(undefined, 0n);
    const created = await createBackupFolder(folder);
    return recordSaved(
      etcd,
      folder,
      await withBar((onProgress) => saveBackup(store, created, { onProgress, coordination })),
    );
  });
  process.stdout.write(`Saved ${summaryOf(manifest)}.\n`);
}

async function saveStopped(folder: string, options: SaveOptions & FolderOptions): Promise<void> {
  // Only this command needs the code of the storage nodes.
  const { reportObject, reportText, saveFolders } = await import('./stopped-folders.js');
  const findings: string[] = [];
  const found = (finding: string): void => void findings.push(finding.replaceAll(/\p{Cc}/gu, ' '));
  const saved = await withBar((onProgress) =>
    saveFolders(folder, options, {
      folder: openFolder(folder),
      create: () => createBackupFolder(folder),
      found,
      onProgress,
    }),
  ).finally(() => {
    // The state of the folders begins the report, and also explains a refusal. JSON must be alone on its stream.
    for (const finding of findings) (options.json === true ? process.stderr : process.stdout).write(`${finding}\n`);
  });
  if (options.json === true)
    process.stdout.write(`${JSON.stringify({ ...reportObject(saved), warnings: findings })}\n`);
  else process.stdout.write(`${reportText(saved.rescued)}Saved ${summaryOf(saved.manifest)}.\n`);
}

function shardCount(given: string): number {
  if (/^\d+$/.test(given) && isShardCount(Number(given))) return Number(given);
  throw new InvalidArgumentError('expected a power of two up to 16384');
}
