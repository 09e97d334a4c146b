import type { Change } from '@synod/messages';
import { type Fields, type Layout, type Place, recordOf, type RowView } from '@synod/records';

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
/** Limits for the old records of one batch of a watch. A small batch of deletions can name many large records. */
const OLD = { firstRows: 128, rowsMax: 2_000, bytesMax: 32 << 20 } as const;

export function transitionOf(layout: Layout, { key, value, version }: Change): Transition {
  const bytes = OVERHEAD_BYTES + key.length + (value?.length ?? 0);
  return { place: layout.placeOf(key), version, after: value && recordOf({ key, value }), before: undefined, bytes };
}

/**
 * Sets `before`, which a watch does not report.
 * @param view snapshot from just before the first transition
 * @returns false if the old records are too large to hold
 */
export async function addOldRecords(
  layout: Layout,
  view: Pick<RowView, 'read'>,
  transitions: readonly Transition[],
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
  for (let count: number = OLD.firstRows; unknown.length > 0; count = Math.min(2 * count, OLD.rowsMax)) {
    const part = unknown.splice(0, count);
    const rows = await view.read(part.map(({ place }) => layout.keyAt(place)));
    for (const [at, transition] of part.entries()) {
      const row = rows[at];
      if (row === undefined) continue;
      bytes += row.value.length;
      if (bytes > OLD.bytesMax) return false;
      transition.before = recordOf(row);
      transition.bytes += row.value.length;
    }
  }
  return true;
}
