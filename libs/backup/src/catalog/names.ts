// Each name in a followed folder begins with its kind and a timestamp of fixed width. So a span of time is a range of names.
import { LOGICAL_BITS } from '@synod/metadata';
import type { Timestamp } from '@synod/two-phase-commit';
import type { BackupFolder, ListedFile, NameRange } from '../files';

export const FULL = 'full-';
export const CHANGES = 'changes-';
/** Prefix of the files with the changes of the coordination service. After it, their names are those of the store's segments. */
export const COORDINATION = 'coordination-';
export type Kind = typeof FULL | typeof CHANGES;

/** Number of names that work on a whole folder takes at a time. It exceeds a day's segments with the defaults. */
export const SLICE_NAMES = 20_000;
const SLICE_NAMES_MAX = 320_000;
const BEGINNING = /^(?:full|changes|coordination-changes|coordination-leap)-(\d{19})-/;

/** Returns a timestamp as text that sorts by time. */
export function sortable(ts: Timestamp): string {
  return String(ts).padStart(19, '0');
}

/** Returns the prefix for the files of a full backup that begins at `ts`. */
export function fullPrefix(ts: Timestamp): string {
  return `${FULL}${sortable(ts)}-`;
}

/** Returns the first timestamp in a name; undefined for a file that no follower has written. */
export function beginningOf(name: string): Timestamp | undefined {
  const digits = BEGINNING.exec(name)?.[1];
  return digits === undefined ? undefined : BigInt(digits);
}

/** Returns the range of the files that begin between two timestamps, both included. */
export function namesBetween(kind: Kind, fromTs: Timestamp, untilTs?: Timestamp): NameRange {
  const after = fromTs > 0n ? kind + sortable(fromTs) : undefined;
  // A dot sorts directly after the hyphen that follows the timestamp.
  return { prefix: kind, after, before: untilTs === undefined ? undefined : `${kind}${sortable(untilTs)}.` };
}

/** Yields all files of a range, in slices that fit in memory. They grow, because each costs a pass over a local directory. */
export async function* slicesOf(folder: BackupFolder, range: NameRange): AsyncGenerator<ListedFile[]> {
  let { after } = range;
  for (let limit = SLICE_NAMES; ; limit = Math.min(2 * limit, SLICE_NAMES_MAX)) {
    const files = await folder.list({ ...range, after, limit });
    yield files;
    if (files.length < limit) return;
    after = files.at(-1)?.name;
  }
}

export function ticksOf(ms: number): Timestamp {
  return BigInt(ms) << LOGICAL_BITS;
}
