// Tells the cluster about its backups, for `synod status` and monitoring.
import { hostname } from 'node:os';
import type { Command } from 'commander';
import type { Manifest } from '@synod/backup';
import { resolvePlace } from '@synod/files';
import { BACKUP_PLACE_LENGTH_MAX, type BackupReport, type EtcdCoordination } from '@synod/metadata';
import { callWithin, SynodError, systemClock } from '@synod/runtime';
import { type EndpointOptions, withClient, withEndpoints } from '../../session';
import { ADMIN, order } from '../../store/admin-api';
import { warn } from '../../warning';
import { millisecondsOf, print } from '../folder';

/** Time limit for a report. A follower that leaves gets less, because its whole cluster may be stopping. */
const LIMIT_US = { usual: 8_000_000, leaving: 2_000_000 };

export type Report = Omit<BackupReport, 'place' | 'host'>;

/** Sends a report, and returns the result of `recordBackup`. */
export async function sendReport(etcd: EtcdCoordination, place: string, report: Report): Promise<bigint> {
  const { kind, momentMs = 0, followerId = '', silentRevision = 0n, leaves = false } = report;
  const backup = { place: nameOf(place), host: hostname(), followed: kind === 'follow', momentMs };
  const turn = { followerId, silentRevision: String(silentRevision), leaves };
  const call = callWithin(systemClock, leaves ? LIMIT_US.leaving : LIMIT_US.usual);
  // A report is idempotent, so it may be repeated at another member like a read.
  return BigInt((await etcd.read(ADMIN.RecordBackup, { ...backup, ...turn }, call)).busyRevision);
}

/** Records a saved backup, and returns its manifest. Only warns of a failure, because the backup is complete. */
export async function recordSaved(etcd: EtcdCoordination, place: string, manifest: Manifest): Promise<Manifest> {
  await sendReport(etcd, place, { kind: 'save', momentMs: millisecondsOf(manifest.timestamp) }).catch(
    (error: unknown) =>
      warn('backup-unrecorded', `the backup is saved, but monitoring does not show it: ${reasonOf(error)}`),
  );
  return manifest;
}

/** Explains why a call about a record has failed. */
export function reasonOf(error: unknown): string {
  const kind = error instanceof SynodError ? error.kind : undefined;
  if (kind === 'permission-denied') return 'the user needs the right --operate, or the role root';
  return (error as Error).message;
}

export function addForgetCommand(backup: Command): void {
  withEndpoints(backup.command('forget'))
    .description('Take a retired place out of the status and the alerts. Its files stay.')
    .argument('<folder>', 'the place as "synod status" shows it')
    .action(async (place: string, options: EndpointOptions) => {
      const name = nameOf(place);
      await withClient(options, ({ etcd }) => order(etcd, ADMIN.ForgetBackup, { place: name })).catch(
        (cause: unknown) => {
          throw cause instanceof SynodError ? new SynodError(cause.kind, reasonOf(cause), { cause }) : cause;
        },
      );
      print(`The cluster has forgotten ${name}. A follower that still runs records it again.`);
    });
}

/** Returns the one spelling of a place. It holds no secret, because `resolvePlace` rejects a URL with a password. */
function nameOf(place: string): string {
  return resolvePlace(place)
    .replaceAll(/\p{Cc}/gu, '?')
    .slice(0, BACKUP_PLACE_LENGTH_MAX);
}
