import type { Command } from 'commander';
import { Catalog, isFollowed, verifyBackup, verifyFollowed } from '@synod/backup';
import { SynodError } from '@synod/runtime';
import { lagMsOf, lagText, openFolder, print, summaryOf, timeText, withBar } from './folder';
import { windowsText } from './moments';
import { durationText, parseDuration } from '../units';

/** Adds the commands that read a backup without a cluster. */
export function addInspectCommands(backup: Command): void {
  backup
    .command('status')
    .description('Show the moments that a followed folder can restore, its gaps and its lag. Needs no cluster.')
    .argument('<folder>')
    .option('--max-lag <duration>', 'exit with 1 if the latest moment is older', parseDuration)
    .option('--json', 'print one JSON object')
    .action(status);
  backup
    .command('verify')
    .description('Check that a backup is complete and undamaged. Needs no cluster.')
    .argument('<folder>')
    .action(verify);
}

async function status(place: string, options: { readonly maxLag?: number; readonly json?: boolean }): Promise<void> {
  const folder = openFolder(place);
  if (!(await isFollowed(folder)))
    throw new SynodError('not-found', 'the folder has no files of "synod backup follow"');
  const catalog = await Catalog.read(folder);
  const windows = catalog.windows();
  const latestTs = windows.at(-1)?.throughTs;
  const lagMs = latestTs === undefined ? undefined : lagMsOf(latestTs);
  if (options.json === true) {
    const spans = windows.map(({ fromTs, throughTs }) => ({
      from: timeText(fromTs),
      through: timeText(throughTs),
      fromTimestamp: String(fromTs),
      throughTimestamp: String(throughTs),
    }));
    print(JSON.stringify({ windows: spans, lagMs: lagMs ?? null }));
  } else {
    print(windowsText(catalog));
    if (latestTs !== undefined) print(`Its latest moment was ${lagText(latestTs)} ago.`);
  }
  if (options.maxLag === undefined || (lagMs ?? Infinity) <= options.maxLag) return;
  const advice = 'check that "synod backup follow" runs, and read its warnings';
  throw new SynodError(
    'failed-precondition',
    `the backup lags by more than ${durationText(options.maxLag)}; ${advice}`,
  );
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
