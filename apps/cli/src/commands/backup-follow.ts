import type { Command } from 'commander';
import {
  type BackupFolder,
  Catalog,
  followBackup,
  type FollowEvent,
  isFollowed,
  type Manifest,
  type OnProgress,
  saveBackup,
} from '@synod/backup';
import { unreachable } from '@synod/invariant';
import { SynodError, systemClock, systemTimers } from '@synod/runtime';
import { UsageError } from '@synod/service-kit';
import { createBackupFolder, millisecondsOf, openFolder, summaryOf, timeText } from './backup-folder';
import { windowsText } from './backup-moments';
import { inPrivateFolder, takeSnapshot } from './backup-of-coordination';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { durationText, parseDuration } from '../units';

const DEFAULTS = { intervalMs: 5_000, fullEveryMs: 86_400_000 };
const INTERVAL_MS = { min: 100, max: 60_000 };
/** Pause between two lines about the lag, and between two warnings about the cluster. */
const REPORT_MS = 60_000;

type FollowOptions = EndpointOptions & {
  readonly storeOnly?: boolean;
  readonly interval?: number;
  readonly fullEvery?: number;
  readonly keep?: number;
};

export function addFollowCommands(backup: Command): void {
  withEndpoints(backup.command('follow'))
    .description('Keep a backup current until stopped, so that any moment can be restored.')
    .argument('<folder>', 'a new folder or one that was followed before, or s3://BUCKET/FOLDER')
    .option('--interval <duration>', 'time after which a change is saved; 5s by default', parseDuration)
    .option('--full-every <duration>', 'time between two full backups; 1d by default', parseDuration)
    .option('--keep <duration>', 'time for which a moment stays restorable; for ever by default', parseDuration)
    .option('--store-only', 'leave the coordination keys and the users out of the full backups')
    .action(follow);
  backup
    .command('status')
    .description('Show the moments that a followed folder can restore, its gaps and its lag. Needs no cluster.')
    .argument('<folder>')
    .option('--max-lag <duration>', 'exit with 1 if the latest moment is older', parseDuration)
    .option('--json', 'print one JSON object')
    .action(status);
}

async function follow(place: string, options: FollowOptions): Promise<void> {
  const { interval: intervalMs = DEFAULTS.intervalMs, fullEvery: fullEveryMs = DEFAULTS.fullEveryMs } = options;
  if (intervalMs < INTERVAL_MS.min || intervalMs > INTERVAL_MS.max)
    throw new UsageError('--interval must be between 100ms and 1m');
  if (fullEveryMs < intervalMs) throw new UsageError('--full-every must not be shorter than --interval');
  await withClient(options, async ({ store }, target) => {
    const folder = await createBackupFolder(place);
    const stop = new AbortController();
    // A second signal ends the process at once, which loses nothing that was saved.
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stop.abort());
    const saveFull = (into: BackupFolder, onProgress: OnProgress): Promise<Manifest> =>
      inPrivateFolder(async (scratch) => {
        const snapshot = options.storeOnly === true ? undefined : await takeSnapshot(target, scratch).catch(asOutage);
        return saveBackup(store, into, { onProgress, snapshot });
      });
    using reports = new Reports();
    const settings = { intervalMs, fullEveryMs, keepMs: options.keep, signal: stop.signal, saveFull };
    const ports = { clock: systemClock, timers: systemTimers };
    await followBackup(store, ports, folder, { ...settings, report: (event) => reports.add(event) });
  });
}

/** Makes the follower try again after a failed download, instead of ending. */
function asOutage(cause: unknown): never {
  throw new SynodError('unavailable', `no snapshot of the coordination keys: ${(cause as Error).message}`, { cause });
}

/** Prints the events of a follower, and its lag once a minute, also while the cluster is silent. */
class Reports implements Disposable {
  private currentTs: bigint | undefined;
  private isAnnounced = false;
  private warnedAtMs = -Infinity;
  private readonly timer = setInterval(() => this.printLag(), REPORT_MS);

  add(event: FollowEvent): void {
    switch (event.kind) {
      case 'current':
        this.currentTs = event.ts;
        if (!this.isAnnounced) this.printLag();
        this.isAnnounced = true;
        return;
      case 'full-begun':
        return print('Saving a full backup.');
      case 'full-saved':
        return print(`Saved ${summaryOf(event.manifest)}.`);
      case 'gap':
        this.isAnnounced = false;
        return warn(
          `GAP: the store has forgotten its changes after ${timeText(event.afterTs)}, so no moment from then until the next full backup ` +
            'can be restored; to bridge longer pauses, raise "synod settings --retention"',
        );
      case 'interrupted':
        if (performance.now() - this.warnedAtMs < REPORT_MS) return;
        this.warnedAtMs = performance.now();
        return warn(`${event.error.message}; trying again`);
      default:
        return unreachable(event);
    }
  }

  [Symbol.dispose](): void {
    clearInterval(this.timer);
  }

  private printLag(): void {
    const { currentTs } = this;
    if (currentTs !== undefined) print(`The backup is current to ${timeText(currentTs)}, ${lagText(currentTs)} ago.`);
  }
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

function lagMsOf(ts: bigint): number {
  return Math.max(0, Date.now() - millisecondsOf(ts));
}

function lagText(ts: bigint): string {
  return durationText(Math.round(lagMsOf(ts) / 1_000) * 1_000);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function warn(line: string): void {
  process.stderr.write(`warning: ${line.replaceAll(/\p{Cc}/gu, ' ')}\n`);
}
