// The changes of the coordination service have a chain of segments of their own, which release 0.5.0 ignores. They differ from those of
// the store in one rule: a segment is complete only at its ends if it has a leap.
import type { Change } from '@synod/messages';
import type { CoordinationChange, Cut, StampedChange } from '@synod/metadata';
import { FORMATS, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { BackupFolder, ListedFile } from '../files';
import { sortable } from './names';
import type { Segment } from './segment';

/** Change in a segment. Each segment ends with the position from which the next follower continues. */
type SavedChange = CoordinationChange | { readonly kind: 'position'; readonly position: Cut['position'] };

/** Start of the names that repeat the span of a leap, so that `status` reads no segment. A restore does not depend on them. */
const LEAP = 'leap-';
const LEAP_NAME = /^leap-(\d{19})-(\d{19})$/;
/** The key of each change is the number of its format, and its value is JSON. */
const FORMAT = Buffer.of(FORMATS.backupCoordination);

export function toSegment(changes: readonly StampedChange[], { ts, position }: Cut): Change[] {
  const all: { ts: Timestamp; change: SavedChange }[] = [...changes, { ts, change: { kind: 'position', position } }];
  return all.map((each) => ({ version: each.ts, key: FORMAT, value: Buffer.from(JSON.stringify(each.change)) }));
}

export function fromSegment({ key, value }: Change): SavedChange {
  if (!FORMAT.equals(key) || value === undefined)
    throw new SynodError(
      'failed-precondition',
      `the changes of the coordination service have format ${key[0]}; use the release that wrote them`,
    );
  return JSON.parse(value.toString()) as SavedChange;
}

export function noteLeap(folder: BackupFolder, { afterTs, throughTs }: Segment): Promise<void> {
  return folder.write(`${LEAP}${sortable(afterTs)}-${sortable(throughTs)}`, Buffer.alloc(0));
}

export async function listLeaps(folder: BackupFolder): Promise<(Segment & ListedFile)[]> {
  return (await folder.list({ prefix: LEAP })).flatMap((file) => {
    const [, after, through] = LEAP_NAME.exec(file.name) ?? [];
    return after === undefined || through === undefined
      ? []
      : { ...file, afterTs: BigInt(after), throughTs: BigInt(through) };
  });
}
