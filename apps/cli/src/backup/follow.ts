import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import { followBackup, type FollowEvent } from '@synod/backup';
import { resolvePlace } from '@synod/files';
import { BackupClient } from '@synod/metadata';
import { callWithin, pause, SynodError, systemClock, systemTimers, UNLIMITED, waitFor } from '@synod/runtime';
import { type Client, openClient } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { createBackupFolder, millisecondsOf, print } from './folder';
import { Reports } from './follow-reports';
import { Heartbeat } from './record/heartbeat';
import { type Report, sendReport } from './record/record';
import { printError } from '../failure';
import { stopSignalled } from '../foreground';
import { checkNoNamespace, type EndpointOptions, namedTarget, type Target, withEndpoints } from '../session';
import { parseDuration } from '../units';
import { warn } from '../warning';

const DEFAULTS = { intervalMs: 5_000, fullEveryMs: 86_400_000 };
const INTERVAL_MS = { min: 100, max: 60_000 };
const PORTS = { clock: systemClock, timers: systemTimers };
/** Time limit of an attempt to find the store, the pause after it, and the number of attempts for each warning. */
const CONNECT = { limitUs: 8_000_000, pauseUs: 1_000_000, warnEvery: 8 };
/** Time in which a stopped follower may save its last changes. A silent cluster or folder must not keep it alive. */
const STOP_MS = 10_000;

type FollowOptions = EndpointOptions & {
  readonly storeOnly?: boolean;
  readonly interval?: number;
  readonly fullEvery?: number;
  readonly keep?: number;
  readonly takeTurns?: boolean;
};

const HELP = `
The follower waits for its cluster, and continues where an earlier one has stopped. A disaster loses
at most the changes of one interval. It exits with 0 when it is stopped. It exits with 1 if it then
cannot save its last changes within 10 s, or if the place refuses the very first listing, as with
wrong access keys.

The follower reports its progress to the cluster, which needs the permission --operate. Without it,
the follower warns and goes on, but fails with --take-turns.

Gaps: the follower logs GAP and saves a new full backup in three cases:
  - It has paused for longer than the retention time.
  - The history of the coordination keys was compacted beyond the saved changes.
  - Over 64 MiB of changes to coordination keys have no known time. Only the consensus leader knows
    these times, for its last 100,000 writes.

Bad files: at its start, the follower reads all files of the latest moment. Then it checks every
twelve intervals that they still exist. It notices changed bytes only when it merges or removes
files. It replaces a bad full backup with a new one. For a bad segment, it saves the changes again
if the cluster still has them, and otherwise a full backup.

Space: --keep removes a full backup only after a later one was read without a fault. Small segments
are merged into files of up to an hour or 8 MiB, unless the follower may not delete. Merging loses
no moment, and a restore may run meanwhile. A drop of an index, a collection or a namespace takes
almost no space, and earlier moments stay restorable.

Examples:
  synod backup follow s3://vault/main --keep 7d
  synod backup follow /mnt/vault/main --take-turns --full-every 6h`;

export function addFollowCommand(backup: Command): void {
  withEndpoints(backup.command('follow'))
    .description('Keep a backup current until stopped, so that any moment can be restored.')
    .argument('<folder>', 'a new folder or one that was followed before, or s3://BUCKET/FOLDER')
    .option('--interval <duration>', 'time after which a change is saved; 5s by default', parseDuration)
    .option('--full-every <duration>', 'time between two full backups; 1d by default', parseDuration)
    .option('--keep <duration>', 'time for which a moment stays restorable; for ever by default', parseDuration)
    .option('--store-only', 'leave out the coordination keys, users, quotas and settings')
    .option('--take-turns', 'stand by while another follower with this flag writes to the same place')
    .addHelpText('after', HELP)
    .action(follow);
}

async function follow(place: string, options: FollowOptions): Promise<void> {
  const { interval: intervalMs = DEFAULTS.intervalMs, fullEvery: fullEveryMs = DEFAULTS.fullEveryMs } = options;
  if (intervalMs < INTERVAL_MS.min || intervalMs > INTERVAL_MS.max)
    throw new UsageError('--interval must be between 100ms and 1m');
  if (fullEveryMs < intervalMs) throw new UsageError('--full-every must not be shorter than --interval');
  checkNoNamespace('a backup');
  // A wrong place must not wait for the cluster.
  resolvePlace(place);
  // The target has all members, because those that run now may be the next to fail.
  const target = await namedTarget(options);
  const stop = stopSignal();
  const client = await awaitCluster(target, stop);
  if (client === undefined) return;
  const { store, etcd } = client;
  const coordination = options.storeOnly === true ? undefined : new BackupClient(etcd);
  const send = (report: Report): Promise<bigint> => sendReport(etcd, place, report);
  const heartbeat = new Heartbeat(
    { ...PORTS, send, print, warn },
    options.takeTurns === true ? randomUUID() : undefined,
  );
  try {
    await heartbeat.run(stop, async (signal) => {
      const folder = await createBackupFolder(place);
      using reports = new Reports();
      const report = (event: FollowEvent): void => {
        // As a time, a moment includes its whole millisecond.
        if (event.kind === 'current') heartbeat.reached(millisecondsOf(event.savedTs) - 1);
        else heartbeat.announce();
        reports.add(event);
      };
      const settings = { intervalMs, fullEveryMs, keepMs: options.keep };
      await followBackup(store, PORTS, folder, { ...settings, signal, coordination, report });
    });
  } finally {
    await client.close();
  }
}

/** Returns a signal that aborts when the follower is told to stop. Until then, no end of the process counts as a success. */
function stopSignal(): AbortSignal {
  const stop = new AbortController();
  process.on('exit', (code) => {
    if (code === 0 && !stop.signal.aborted) process.exitCode = 1;
  });
  void stopSignalled().then(() => {
    stop.abort();
    // A second signal ends the process at once, which loses nothing that was saved.
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.removeAllListeners(signal);
    setTimeout(() => {
      printError('the cluster or the folder does not answer, so the latest changes may not be saved');
      process.exit(1);
    }, STOP_MS).unref();
  });
  return stop.signal;
}

/** Waits until the cluster answers and has its store, because machines start in any order. Returns undefined if `signal` aborts first. */
async function awaitCluster(target: Target, signal: AbortSignal): Promise<Client | undefined> {
  for (let attempt = 0; !signal.aborted; attempt++) {
    let client: Client | undefined;
    try {
      client = await openClient({ ...target, application: 'synod backup' }, { ...UNLIMITED, signal });
      await waitFor(PORTS, callWithin(systemClock, CONNECT.limitUs, signal), client.store.routing.ready(), 'the store');
      return client;
    } catch (error) {
      await client?.close();
      if (signal.aborted) break;
      if (!(error instanceof SynodError) || !['unavailable', 'overloaded'].includes(error.kind)) throw error;
      if (attempt % CONNECT.warnEvery === 0) warn('backup-delayed', `${error.message}; waiting for the cluster`);
    }
    await pause(PORTS, { ...UNLIMITED, signal }, CONNECT.pauseUs);
  }
  return undefined;
}
