import { BATCH_OPERATIONS_MAX, type Change } from '@synod/messages';
import { type Fields, type Layout, type Place, recordOf } from '@synod/records';
import { type Call, isTooLarge } from '@synod/runtime';
import type { Context } from '../context';

/** Parsed change of one record. All live queries see the same objects, so no application may get them. */
export interface Transition {
  readonly place: Place;
  readonly version: bigint;
  /** Undefined after a deletion. */
  readonly after: Fields | undefined;
  /** Undefined before an insert, and until `addOldRecords` has run. */
  before: Fields | undefined;
  /** Estimate of the memory that the object holds. */
  bytes: number;
}

const OVERHEAD_BYTES = 256;
/** Limit for the old records of one batch of a watch. A small batch of deletions can name many large records. */
const OLD_BYTES_MAX = 16 << 20;
const READ_TIMEOUT_US = 30_000_000;

export function transitionOf(layout: Layout, { key, value, version }: Change): Transition {
  const bytes = OVERHEAD_BYTES + key.length + (value?.length ?? 0);
  return { place: layout.placeOf(key), version, after: value && recordOf({ key, value }), before: undefined, bytes };
}

/**
 * Sets `before`, which a watch does not report.
 * @param beforeTs snapshot from just before the first transition
 * @returns false if the old records are too large to hold
 */
export async function addOldRecords(
  { layout, store }: Context,
  transitions: readonly Transition[],
  beforeTs: bigint,
  call: Call,
): Promise<boolean> {
  const latest = new Map<Place, Transition>();
  const unknown: Transition[] = [];
  for (const transition of transitions) {
    const previous = latest.get(transition.place);
    if (previous === undefined) unknown.push(transition);
    else transition.before = previous.after;
    latest.set(transition.place, transition);
  }
  let bytes = 0;
  while (unknown.length > 0) {
    const part = unknown.splice(0, BATCH_OPERATIONS_MAX);
    const keys = part.map(({ place }) => layout.keyAt(place));
    const rows = await store.reader
      .read(keys, beforeTs, { call, timeoutUs: READ_TIMEOUT_US })
      .catch((error: unknown) => {
        if (!isTooLarge(error)) throw error;
      });
    if (rows === undefined) return false;
    for (const [at, transition] of part.entries()) {
      const value = rows[at]?.value;
      if (value === undefined) continue;
      bytes += value.length;
      if (bytes > OLD_BYTES_MAX) return false;
      transition.before = recordOf({ key: keys[at] as Buffer, value });
      transition.bytes += value.length;
    }
  }
  return true;
}
