import { isS3 } from '@synod/files';
import { type AgedBackup, lacksBackup, type StoreState } from '@synod/metadata';
import { SYNOD } from '../terminal';
import { durationText } from '../units';

/** Describes a backup and the age of its last restorable moment. */
export function backupText({ kind, place, host, ageMs }: AgedBackup): string {
  const where = isS3(place) ? place : `${place} on ${host}`;
  if (ageMs === undefined) return `nothing to restore yet in ${where}`;
  const stepMs = ageMs < 3_600_000 ? 1_000 : 60_000;
  const age = durationText(ageMs - (ageMs % stepMs));
  return `restorable to ${age} ago, ${kind === 'follow' ? 'followed' : 'saved'} in ${where}`;
}

/** Returns advice that is neither a problem nor a warning. */
export function backupHints(store: StoreState, backups: readonly AgedBackup[]): string[] {
  if (!lacksBackup(store, backups)) return [];
  return [`the cluster knows of no backup, and replicas do not undo a mistake; see "${SYNOD} backup follow --help"`];
}
