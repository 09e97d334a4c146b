import type { Command } from 'commander';
import { recentCoverage, storeOnlySpans, verifyBackup, verifyFollowed, wholeCoverage } from '@synod/backup';
import { SynodError } from '@synod/runtime';
import { lagMsOf, lagText, print, summaryOf, timeText, withBar } from './folder';
import { coverageText, damageText, openCatalog } from './moments';
import { durationText, parseDuration } from '../units';

interface StatusOptions {
  readonly maxLag?: number;
  readonly all?: boolean;
  readonly json?: boolean;
}

const STATUS_HELP = `
A moment counts if its files exist, and those of the full backup have their sizes. Only "synod
backup verify" reads every byte. The exit code is 1 if no moment can be restored, and with --max-lag
also if the latest changes follow a gap. An idle store lags by up to a minute. Moments that have
only the sharded store ("storeOnly" in JSON) can be restored only with --store-only or --collection.
From 5,000 files on, the command examines only the time since the latest full backup
("uncheckedFrom" in JSON), unless you pass --all.

Example: synod backup status s3://vault/main --max-lag 5m`;

/** Adds the commands that read a backup without a cluster. */
export function addInspectCommands(backup: Command): void {
  backup
    .command('status')
    .description('Show the moments that a followed folder can restore, its gaps and its lag. Needs no cluster.')
    .argument('<folder>')
    .option('--max-lag <duration>', 'exit with 1 if the latest moment is older, or lacks a file', parseDuration)
    .option('--all', 'in a large folder, also list the time before the latest full backup')
    .option('--json', 'print one JSON object')
    .addHelpText('after', STATUS_HELP)
    .action(status);
  backup
    .command('verify')
    .description('Check that a backup is complete and undamaged. Needs no cluster.')
    .argument('<folder>')
    .action(verify);
}

async function status(place: string, options: StatusOptions): Promise<void> {
  const catalog = openCatalog(place);
  if (!(await catalog.isFollowed()))
    throw new SynodError('not-found', 'the folder has no files of "synod backup follow"');
  const coverage = await (options.all === true ? wholeCoverage(catalog) : recentCoverage(catalog));
  const { windows, endsInGap, uncheckedFromTs } = coverage;
  const latestTs = windows.at(-1)?.throughTs;
  const lagMs = latestTs === undefined ? undefined : lagMsOf(latestTs);
  if (options.json === true) {
    const spans = windows.map(({ fromTs, throughTs }) => ({
      from: timeText(fromTs),
      through: timeText(throughTs),
      fromTimestamp: String(fromTs),
      throughTimestamp: String(throughTs),
    }));
    const uncheckedFrom = uncheckedFromTs === undefined ? null : timeText(uncheckedFromTs);
    const damage = [...catalog.damage.values()].map(damageText);
    const storeOnly = (await storeOnlySpans(catalog, windows)).map(({ afterTs, throughTs }) => ({
      after: timeText(afterTs),
      through: timeText(throughTs),
      afterTimestamp: String(afterTs),
      throughTimestamp: String(throughTs),
    }));
    print(JSON.stringify({ windows: spans, storeOnly, lagMs: lagMs ?? null, uncheckedFrom, damage }));
  } else {
    print(await coverageText(coverage, catalog));
    if (latestTs !== undefined) print(`Its latest moment was ${lagText(latestTs)} ago.`);
  }
  const advice = 'check that "synod backup follow" runs, and read its warnings';
  if (windows.length === 0) throw new SynodError('failed-precondition', `the folder can restore no moment; ${advice}`);
  if (options.maxLag === undefined) return;
  if ((lagMs ?? Infinity) > options.maxLag)
    throw new SynodError(
      'failed-precondition',
      `the backup lags by more than ${durationText(options.maxLag)}; ${advice}`,
    );
  const lacksLatest = (await storeOnlySpans(catalog, windows.slice(-1))).some(
    ({ throughTs }) => throughTs === latestTs,
  );
  if (endsInGap || lacksLatest)
    throw new SynodError('failed-precondition', `the folder cannot restore its latest changes; ${advice}`);
}

async function verify(place: string): Promise<void> {
  const catalog = openCatalog(place);
  if (await catalog.isFollowed()) {
    const coverage = await withBar((onProgress) => verifyFollowed(catalog, onProgress));
    const text = await coverageText(coverage, catalog);
    if (catalog.damage.size > 0) throw new SynodError('corrupt', `the folder has bad files. ${text}`);
    if (coverage.windows.length === 0) throw new SynodError('failed-precondition', text);
    return print(`The files are intact. ${text}`);
  }
  const manifest = await withBar((onProgress) => verifyBackup(catalog.folder, onProgress));
  process.stdout.write(`The backup is intact: ${summaryOf(manifest)}.\n`);
}
