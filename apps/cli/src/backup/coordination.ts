// The coordination service's share of a backup. Its snapshot passes through a private temporary folder, because it holds password hashes.
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import {
  type BackupFolder,
  type CoordinationMoment,
  CoordinationRestore,
  type Manifest,
  readSnapshot,
  type RestoredCoordination,
} from '@synod/backup';
import {
  checkMayRaiseRevision,
  type CoordinationRecord,
  type EtcdCoordination,
  revisionAfterRestore,
} from '@synod/metadata';
import { statusOf } from '@synod/rpc';
import { PRIVATE_FILE, SynodError } from '@synod/runtime';
import { print } from './folder';
import { runTool } from '../commands/snapshot';
import { SYNOD } from '../terminal';
import { countText } from '../units';

export async function inPrivateFolder<T>(use: (folder: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(path.join(tmpdir(), 'synod-backup-'));
  try {
    return await use(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Flags by which the caller accepts a cluster that differs from the saved one. */
export interface CoordinationOptions {
  readonly allowOpenCluster?: boolean;
  readonly keepOwn?: boolean;
  readonly allowOlderUsers?: boolean;
}

/** Coordination service's part of a backup. */
export interface SavedPart {
  readonly folder: BackupFolder;
  readonly snapshot: NonNullable<Manifest['coordination']>;
  /** Undefined if an earlier release has saved the snapshot. */
  readonly moment: CoordinationMoment | undefined;
  /** Whether the store gets changes from after its full backup. */
  readonly isFollowed: boolean;
}

/** Reads a backup's snapshot, and checks the caller's rights and the cluster. Returns the function that writes to the cluster. */
export async function prepareCoordination(
  etcd: EtcdCoordination,
  { folder, snapshot, moment, isFollowed }: SavedPart,
  scratch: string,
  { allowOpenCluster = false, keepOwn = false, allowOlderUsers = false }: CoordinationOptions,
): Promise<() => Promise<RestoredCoordination>> {
  const restore = await CoordinationRestore.plan(etcd).catch((error: unknown) => {
    if (!isDenied(error)) throw error;
    throw new SynodError(
      'permission-denied',
      'restoring coordination keys and users needs the role root; or add --store-only',
    );
  });
  await checkMayRaiseRevision(etcd);
  const [file, into] = [path.join(scratch, 'snapshot'), path.join(scratch, 'records')];
  // The snapshot of a full backup that turned out bad may have been here before.
  await rm(into, { force: true });
  await pipeline(readSnapshot(folder, snapshot), createWriteStream(file, PRIVATE_FILE));
  await runTool({ kind: 'export', file, into });
  const records = (): AsyncIterable<CoordinationRecord> => moment?.records(() => recordsIn(into)) ?? recordsIn(into);
  if (!allowOpenCluster && (await restore.wouldExpose(records())))
    throw new SynodError(
      'failed-precondition',
      `the saved cluster checked its users, and this one does not; restore into a secure cluster, such as that of "${SYNOD} up --secure", or add --allow-open-cluster`,
    );
  if (moment === undefined && isFollowed && !allowOlderUsers && (await hasUsers(records())))
    throw new SynodError(
      'failed-precondition',
      'an earlier release has saved the users only with each full backup, so one that was removed since would come back; add --allow-older-users and check the users afterwards, or add --store-only',
    );
  const lost = keepOwn ? undefined : await restore.firstLeftOut(records());
  if (lost !== undefined)
    throw new SynodError(
      'failed-precondition',
      `the cluster has ${lost.kind === 'key' ? 'coordination keys' : 'users or roles'} of its own, so it would not get the backup's ${lost.kind} ${lost.name}; restore into a new cluster, or add --keep-own to leave those of the backup out`,
    );
  // A cluster that was created from the snapshot has all that the moment has, but also what was removed since, and the old passwords.
  const outdated = keepOwn ? undefined : moment?.changedKinds.find((kind) => restore.hasOwn(kind));
  if (outdated !== undefined)
    throw new SynodError(
      'failed-precondition',
      `the cluster has ${outdated === 'keys' ? 'coordination keys' : 'users or roles'} of its own, so it would not get their changes since the full backup; restore into a new cluster, or add --keep-own to leave those of the backup out`,
    );
  return () => restore.run(records(), revisionAfterRestore(moment?.highestRevision ?? 0n, Date.now()));
}

async function hasUsers(records: AsyncIterable<CoordinationRecord>): Promise<boolean> {
  for await (const record of records) if (record.kind === 'user' && record.name !== 'root') return true;
  return false;
}

/** Prints what a restore has written besides the store, and what its backup lacks. @param restored undefined if it has only the store */
export function reportCoordination(restored: RestoredCoordination | undefined): void {
  if (restored === undefined)
    return print('The backup has only the store: no users, roles, coordination keys, quotas or settings.');
  const { keys, users, roles, quotaCount, hasSettings } = restored;
  const kinds = [
    { ...keys, text: countText(keys.count, 'coordination key') },
    {
      ...users,
      count: users.count + roles.count,
      text: `${countText(users.count, 'user')} and ${countText(roles.count, 'role')}`,
    },
  ];
  for (const { leftOut, text } of kinds.filter(({ count }) => count > 0))
    print(leftOut ? `Left out ${text}, because the cluster has its own.` : `Restored ${text}.`);
  if (quotaCount > 0) print(`Restored ${countText(quotaCount, 'quota')}.`);
  print(
    hasSettings
      ? 'Restored the settings. The cluster keeps its own number of replicas and its leader zone.'
      : 'The backup is from an earlier release: it has no quotas or settings, and its users and coordination keys are those from just before its full backup.',
  );
}

async function* recordsIn(file: string): AsyncGenerator<CoordinationRecord> {
  const input = createReadStream(file);
  try {
    for await (const line of createInterface({ input })) yield JSON.parse(line) as CoordinationRecord;
  } finally {
    input.destroy();
  }
}

function isDenied(error: unknown): boolean {
  if (error instanceof SynodError && error.kind === 'permission-denied') return true;
  return statusOf(error)?.details.includes('permission denied') === true;
}
