// The cluster's knowledge of its backups. Snapshots leave out the metadata, so a restored cluster begins without these records.
import { createHash } from 'node:crypto';
import * as z from 'zod';
import { FORMATS, SynodError } from '@synod/runtime';
import { codec, decodeIfValid, type MetadataCodec, name, prefixRange, printable, reserved } from '../metadata';
import type { Coordination, CoordinationEntry, Operation } from '../port';

export interface KnownBackup {
  /** Command that writes the backup. */
  readonly kind: 'follow' | 'save';
  readonly place: string;
  /** Machine that wrote the files of the moment. */
  readonly host: string;
  /** Last restorable moment; absent until a follower has its first full backup. */
  readonly momentMs?: number | undefined;
}

interface BackupRecord extends KnownBackup {
  readonly format: number;
  /** Id of the follower that has the turn. */
  readonly followerId?: string | undefined;
}

/** Request of `RecordBackup`, as documented in store_admin.proto. */
export interface BackupReport extends Omit<BackupRecord, 'format'> {
  readonly silentRevision?: bigint | undefined;
  readonly leaves?: boolean;
}

export const BACKUP_PLACE_LENGTH_MAX = 1_024;
/** Number of records above which the least recently written one goes. Every client holds all records in memory. */
const RECORDS_MAX = 16;
/** Maximum number of attempts for a write that conflicts with concurrent writes. */
const ATTEMPTS_MAX = 8;

const PREFIX = reserved('store/backups/');
const RECORD = z.object({
  format: z.literal(FORMATS.backupRecord),
  kind: z.enum(['follow', 'save']),
  place: printable.min(1).max(BACKUP_PLACE_LENGTH_MAX),
  host: printable.max(255),
  momentMs: z.int().min(1).max(Date.UTC(9999, 0)).optional(),
  followerId: name.optional(),
});
const recordCodec: MetadataCodec<BackupRecord> = codec(RECORD);

/**
 * Stores a report, unless another follower has the turn.
 * @returns 0n if the report is stored, and otherwise the revision of the other follower's latest report
 * @throws {SynodError} `invalid-argument`
 */
export async function recordBackup(coordination: Coordination, report: BackupReport): Promise<bigint> {
  const given = checked(report);
  const key = keyOf(given);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const entries = await readEntries(coordination);
    const own = entries.find((entry) => entry.key.equals(key));
    const revision = own?.modRevision ?? 0n;
    const before = decodeIfValid(recordCodec, own) ?? given;
    const followerId = given.followerId ?? before.followerId;
    const isBusy = before.followerId !== undefined && before.followerId !== followerId;
    if (isBusy && report.silentRevision !== revision) return revision;

    const newer = (before.momentMs ?? 0) > (given.momentMs ?? 0) ? before : given;
    const isFreed = report.leaves === true && given.followerId !== undefined;
    const value = recordCodec.encode({ ...newer, followerId: isFreed ? undefined : followerId });
    const others = entries.filter((entry) => entry !== own).sort((a, b) => Number(b.modRevision - a.modRevision));
    const { succeeded } = await coordination.transaction({
      compare: [{ key, target: 'mod-revision', equals: revision }],
      success: [{ kind: 'put', key, value }, ...others.slice(RECORDS_MAX - 1).map(deletionOf)],
      failure: [],
    });
    if (succeeded) return 0n;
  }
  throw new SynodError('conflict', 'other commands keep recording a backup of this place');
}

/** @throws {SynodError} `not-found` if no record has this place */
export async function forgetBackup(coordination: Coordination, place: string): Promise<void> {
  const entries = await readEntries(coordination);
  const success = entries.filter((entry) => decodeIfValid(recordCodec, entry)?.place === place).map(deletionOf);
  if (success.length === 0)
    throw new SynodError('not-found', 'the cluster knows no backup in this place; `synod status` lists the places');
  await coordination.transaction({ compare: [], success, failure: [] });
}

export async function readBackups(coordination: Coordination): Promise<KnownBackup[]> {
  return backupsIn(await readEntries(coordination));
}

/** Returns the backups among entries of the metadata, followers first. An invalid record counts as absent. */
export function backupsIn(entries: readonly CoordinationEntry[]): KnownBackup[] {
  return entries
    .filter(({ key }) => isBackupKey(key))
    .flatMap((entry) => decodeIfValid(recordCodec, entry) ?? [])
    .map(({ kind, place, host, momentMs }) => ({ kind, place, host, momentMs }));
}

export function isBackupKey(key: Buffer): boolean {
  return PREFIX.equals(key.subarray(0, PREFIX.length));
}

function checked(report: BackupReport): BackupRecord {
  const { data, error } = RECORD.safeParse({ ...report, format: FORMATS.backupRecord });
  if (data === undefined) {
    const [issue] = error.issues;
    throw new SynodError('invalid-argument', `${issue?.path.join('.')} of the backup: ${issue?.message}`);
  }
  if (data.kind === 'save' && data.momentMs === undefined)
    throw new SynodError('invalid-argument', 'a saved backup needs its moment');
  return data;
}

/** Returns the key of a record. All saved backups share one key, because each has a new place. */
function keyOf({ kind, place }: KnownBackup): Buffer {
  const id = kind === 'save' ? 'saved' : createHash('sha256').update(place).digest('hex');
  return Buffer.concat([PREFIX, Buffer.from(id)]);
}

async function readEntries(coordination: Coordination): Promise<readonly CoordinationEntry[]> {
  const { key, rangeEnd } = prefixRange(PREFIX);
  return (await coordination.range(key, rangeEnd)).entries;
}

function deletionOf({ key }: CoordinationEntry): Operation {
  return { kind: 'delete', key };
}
