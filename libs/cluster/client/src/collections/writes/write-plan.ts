import { expires, type Expiry, type Row, type Write } from '@synod/messages';
import {
  type Definition,
  type Fields,
  type Index,
  type IndexEntry,
  type Layout,
  type Place,
  recordOf,
  unpacked,
} from '@synod/records';
import { hasKind } from '../context';
import type { Draft } from './draft';

/** New state of a record. */
export interface Replacement {
  /** Undefined deletes the record. */
  readonly draft: Draft | undefined;
  readonly expiry?: Expiry;
}

/** Write of one record, as a function of its present row. */
export interface Edit {
  readonly place: Place;
  /** Whether the record probably does not exist, so that the first try need not read it. */
  readonly isInsert?: boolean;
  /** Returns undefined to write nothing. May run more than once. */
  decide(row: Row | undefined): Replacement | undefined | Promise<Replacement | undefined>;
}

/** Rows that change with one record. */
export interface WritePlan {
  readonly writes: readonly Write[];
  /** Unique entries among the writes. No other record may own them. */
  readonly taken: readonly IndexEntry[];
  /** Unique entries to delete if the record owns them. While an index is built, they may belong to a duplicate. */
  readonly doubtful: readonly IndexEntry[];
}

/** Returns the writes that replace a record, and keep all indexes of a definition (invariant `index-equals-records`). */
export function planWrite(
  layout: Layout,
  { indexes }: Definition,
  place: Place,
  row: Row | undefined,
  { draft, expiry = {} }: Replacement,
): WritePlan {
  const before = row && recordOf(row);
  const stale = new Map<Place, IndexEntry>();
  for (const index of indexes)
    for (const entry of before ? storedEntries(layout, index, place, before) : []) stale.set(entry.place, entry);
  const entries = draft ? indexes.flatMap((index) => layout.entriesOf(index, place, draft.record)) : [];
  const dependents = expires(expiry) ? entries.map((entry) => entry.place) : [];
  const writes: Write[] = [
    { key: layout.keyAt(place), value: draft && layout.recordValue(draft.json, dependents), ...expiry },
  ];
  const taken: IndexEntry[] = [];
  const doubtful: IndexEntry[] = [];
  for (const entry of entries) {
    const former = stale.get(entry.place);
    stale.delete(entry.place);
    // A build adds the entries that do not change, so an abandoned one does not block the updates of a duplicate. But an expiring record
    // must own each entry that is deleted with it.
    if (former?.value === entry.value && !expires(expiry)) continue;
    // A build may not have reached the record yet.
    const existing = entry.index.state === 'ready' ? former : undefined;
    if (existing?.value !== entry.value) writes.push({ key: layout.keyAt(entry.place), value: unpacked(entry.value) });
    if (entry.isUnique && existing === undefined) taken.push(entry);
  }
  for (const entry of stale.values()) {
    if (entry.isUnique && entry.index.state === 'building') doubtful.push(entry);
    else writes.push({ key: layout.keyAt(entry.place), value: undefined });
  }
  return { writes, taken, doubtful };
}

/** Returns the entries that a stored record can have. A record that does not fit a new index has none, and can still be mended. */
export function storedEntries(layout: Layout, index: Index, place: Place, record: Fields): IndexEntry[] {
  try {
    return layout.entriesOf(index, place, record);
  } catch (error) {
    if (index.state === 'building' && hasKind(error, 'invalid-argument')) return [];
    throw error;
  }
}
