import type { Command } from 'commander';
import { type BackupFolder, followBackup, type Manifest, type OnProgress, saveBackup } from '@synod/backup';
import { SynodError, systemClock, systemTimers } from '@synod/runtime';
import { UsageError } from '@synod/service-kit';
import { createBackupFolder } from './folder';
import { Reports } from './follow-reports';
import { inPrivateFolder, takeSnapshot } from './coordination';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { parseDuration } from '../units';

const DEFAULTS = { intervalMs: 5_000, fullEveryMs: 86_400_000 };
const INTERVAL_MS = { min: 100, max: 60_000 };

type FollowOptions = EndpointOptions & {
  readonly storeOnly?: boolean;
  readonly interval?: number;
  readonly fullEvery?: number;
  readonly keep?: number;
};

export function addFollowCommand(backup: Command): void {
  withEndpoints(backup.command('follow'))
    .description('Keep a backup current until stopped, so that any moment can be restored.')
    .argument('<folder>', 'a new folder or one that was followed before, or s3://BUCKET/FOLDER')
    .option('--interval <duration>', 'time after which a change is saved; 5s by default', parseDuration)
    .option('--full-every <duration>', 'time between two full backups; 1d by default', parseDuration)
    .option('--keep <duration>', 'time for which a moment stays restorable; for ever by default', parseDuration)
    .option('--store-only', 'leave the coordination keys and the users out of the full backups')
    .action(follow);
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
