// The coordination service's share of a backup. Its snapshot passes through a private temporary folder, because it holds password hashes.
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import {
  type BackupFolder,
  CoordinationRestore,
  type Manifest,
  readSnapshot,
  type RestoredCoordination,
} from '@synod/backup';
import type { CoordinationRecord, EtcdCoordination } from '@synod/metadata';
import { statusOf } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { downloadCurrent, runTool } from '../commands/snapshot';
import type { Target } from '../session';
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

/** Downloads a snapshot, and returns a function that reads it. Returns undefined if the caller may not save it. */
export async function takeSnapshot(
  target: Target,
  scratch: string,
): Promise<(() => AsyncIterable<Buffer>) | undefined> {
  const file = path.join(scratch, 'snapshot');
  try {
    await downloadCurrent(file, target);
    return () => createReadStream(file, { highWaterMark: 2 ** 20 });
  } catch (error) {
    if (!isDenied(error)) throw error;
    process.stderr.write(
      'warning: coordination keys and users are NOT saved, because that needs the role root; --store-only hides this warning\n',
    );
    return undefined;
  }
}

/** Reads a backup's snapshot and checks the caller's rights. Returns the function that writes to the cluster. */
export async function prepareCoordination(
  etcd: EtcdCoordination,
  folder: BackupFolder,
  saved: NonNullable<Manifest['coordination']>,
  scratch: string,
): Promise<() => Promise<RestoredCoordination>> {
  const restore = await CoordinationRestore.plan(etcd).catch((error: unknown) => {
    if (!isDenied(error)) throw error;
    throw new SynodError(
      'permission-denied',
      'restoring coordination keys and users needs the role root; or add --store-only',
    );
  });
  const [file, into] = [path.join(scratch, 'snapshot'), path.join(scratch, 'records')];
  // The snapshot of a full backup that turned out bad may have been here before.
  await rm(into, { force: true });
  await pipeline(readSnapshot(folder, saved), createWriteStream(file));
  await runTool({ kind: 'export', file, into });
  return () => restore.run(recordsIn(into));
}

export function reportCoordination({ keys, users, roles, unprotected }: RestoredCoordination): void {
  const kinds = [
    {
      ...keys,
      text: countText(keys.count, 'coordination key'),
      note: ' Their revisions, and so fencing tokens, start anew.',
    },
    {
      ...users,
      count: users.count + roles.count,
      text: `${countText(users.count, 'user')} and ${countText(roles.count, 'role')}`,
      note: '',
    },
  ];
  for (const { leftOut, text, note } of kinds.filter(({ count }) => count > 0))
    process.stdout.write(
      leftOut ? `Left out ${text}, because the cluster has its own.\n` : `Restored ${text}.${note}\n`,
    );
  if (unprotected)
    process.stderr.write(
      `warning: the saved cluster checked its users, and this one does not; see --secure in "${SYNOD} up --help"\n`,
    );
}

async function* recordsIn(file: string): AsyncGenerator<CoordinationRecord> {
  for await (const line of createInterface({ input: createReadStream(file) }))
    yield JSON.parse(line) as CoordinationRecord;
}

function isDenied(error: unknown): boolean {
  if (error instanceof SynodError && error.kind === 'permission-denied') return true;
  return statusOf(error)?.details.includes('permission denied') === true;
}
