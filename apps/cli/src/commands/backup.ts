import { Command, InvalidArgumentError, Option } from 'commander';
import { isShardCount } from '@synod/consistent-hashing';
import {
  checkEmpty,
  isFollowed,
  type RestoredCoordination,
  type Manifest,
  restoreBackup,
  restoreMoment,
  saveBackup,
  verifyBackup,
  verifyFollowed,
} from '@synod/backup';
import { type ErrorKind, openDisk, SynodError } from '@synod/runtime';
import { UsageError } from '@synod/service-kit';
import { createBackupFolder, openFolder, summaryOf, timeText, withBar } from './backup-folder';
import { addFollowCommands } from './backup-follow';
import { chooseMoment, parseMoment, windowsText } from './backup-moments';
import { inPrivateFolder, prepareCoordination, reportCoordination, takeSnapshot } from './backup-of-coordination';
import type { FolderOptions } from '../backup-of-folders';
import { repeated } from '../security/repeated';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { countText } from '../units';

/** Kinds of error that only interrupt a restore. Running the same command again resumes the restore. */
const INTERRUPTIONS: readonly ErrorKind[] = ['unavailable', 'overloaded', 'outcome-unknown', 'no-space'];

type RestoreOptions = EndpointOptions & { readonly storeOnly?: boolean };
type SaveOptions = RestoreOptions & Partial<FolderOptions> & { readonly json?: boolean };

export function backupCommand(): Command {
  const backup = new Command('backup').description(
    'Save the cluster to a folder or to S3, and restore it into a new cluster.',
  );
  withEndpoints(backup.command('save'))
    .description('Save the store, the coordination keys and the users. Clients can continue to write.')
    .argument('<folder>', 'a new or empty folder, or s3://BUCKET/FOLDER')
    .option('--store-only', 'leave out the coordination keys and the users')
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
  addFollowCommands(backup);
  backup
    .command('verify')
    .description('Check that a backup is complete and undamaged. Needs no cluster.')
    .argument('<folder>')
    .action(verify);
  withEndpoints(backup.command('restore'))
    .description('Write a backup into an empty cluster of any size, or continue an interrupted restore.')
    .argument('<folder>')
    .option(
      '--at <time>',
      'moment of a followed folder, such as 2027-01-31T14:05:00Z; by default the latest',
      parseMoment,
    )
    .option('--store-only', 'leave out the coordination keys and the users')
    .action(restore);
  return backup;
}

async function save(folder: string, { dataDir, ...options }: SaveOptions): Promise<void> {
  if (dataDir !== undefined) return saveStopped(folder, { ...options, dataDir });
  const { allowMissingShards, allowPartialTransactions, shards, json } = options;
  if ((allowMissingShards ?? allowPartialTransactions ?? shards ?? json) !== undefined)
    throw new UsageError('--allow-missing-shards, --allow-partial-transactions, --shards and --json need a --data-dir');
  await checkEmpty(openFolder(folder));
  const manifest = await withClient(options, (client, target) =>
    inPrivateFolder(async (scratch) => {
      const snapshot = options.storeOnly === true ? undefined : await takeSnapshot(target, scratch);
      const created = await createBackupFolder(folder);
      return withBar((onProgress) => saveBackup(client.store, created, { onProgress, snapshot }));
    }),
  );
  process.stdout.write(`Saved ${summaryOf(manifest)}.\n`);
}

async function saveStopped(folder: string, options: SaveOptions & FolderOptions): Promise<void> {
  // Only this command needs the code of the storage nodes.
  const { reportObject, reportText, saveFolders } = await import('../backup-of-folders.js');
  const warnings: string[] = [];
  const warn = (warning: string): void => void warnings.push(warning);
  const saved = await withBar((onProgress) =>
    saveFolders(folder, options, {
      folder: openFolder(folder),
      create: () => createBackupFolder(folder),
      warn,
      onProgress,
    }),
  ).finally(() => {
    for (const warning of warnings) process.stderr.write(`warning: ${warning.replaceAll(/\p{Cc}/gu, ' ')}\n`);
  });
  if (options.json === true) process.stdout.write(`${JSON.stringify({ ...reportObject(saved), warnings })}\n`);
  else process.stdout.write(`${reportText(saved.rescued)}Saved ${summaryOf(saved.manifest)}.\n`);
}

function shardCount(given: string): number {
  if (/^\d+$/.test(given) && isShardCount(Number(given))) return Number(given);
  throw new InvalidArgumentError('expected a power of two up to 16384');
}

async function verify(place: string): Promise<void> {
  const folder = openFolder(place);
  if (await isFollowed(folder)) {
    const catalog = await withBar((onProgress) => verifyFollowed(folder, onProgress));
    if (catalog.fulls.length === 0) throw new SynodError('failed-precondition', windowsText(catalog));
    process.stdout.write(`The files are intact. ${windowsText(catalog)}\n`);
    return;
  }
  const manifest = await withBar((onProgress) => verifyBackup(folder, onProgress));
  process.stdout.write(`The backup is intact: ${summaryOf(manifest)}.\n`);
}

async function restore(place: string, options: RestoreOptions & { readonly at?: bigint }): Promise<void> {
  const folder = openFolder(place);
  const moment = await chooseMoment(folder, options.at);
  if (moment !== undefined) {
    const [time, fullTime] = [moment.ts, moment.full.manifest.timestamp].map(timeText);
    process.stdout.write(`Restoring the store as of ${time}, from the full backup of ${fullTime} and later changes.\n`);
  }
  let others: RestoredCoordination | undefined;
  const { written, earlier, expired, conflicting } = await withClient(options, ({ store, etcd }) =>
    inPrivateFolder((scratch) => {
      const rest = async ({ coordination }: Manifest) => {
        if (coordination === undefined || options.storeOnly === true) return undefined;
        const write = await prepareCoordination(etcd, moment?.full.folder ?? folder, coordination, scratch);
        return async () => void (others = await write());
      };
      return withBar((onProgress) =>
        moment === undefined
          ? restoreBackup(store, folder, onProgress, rest)
          : restoreMoment(store, folder, moment, { scratch: openDisk(scratch), onProgress, rest }),
      ).catch(explainInterruption);
    }),
  );
  if (earlier > 0) process.stdout.write(`Continued an interrupted restore after ${countText(earlier, 'key')}.\n`);
  process.stdout.write(`Restored ${countText(written, 'key')}.\n`);
  if (expired > 0) process.stdout.write(`Left out ${countText(expired, 'expired key')}.\n`);
  if (others !== undefined) reportCoordination(others);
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
