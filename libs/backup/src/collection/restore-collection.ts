// One collection is restored into a running cluster in four steps:
//   1. check    the name is free, the backup has the whole collection, and its keys fit under the name
//   2. reserve  stores the definition with the mark `restoring`
//   3. fill     writes the records with their index entries, and the progress of migrations
//   4. publish  removes the mark
// A reference also lives in its parent's definition, so the saved ones are not copied. The caller declares them afterwards.
// The entries are computed from the records. Copies would include those of expired records and of half-dropped indexes.
import { isDefinitionKey, type Write } from '@synod/messages';
import {
  type Definition,
  type Fields,
  hasRules,
  storesFields,
  jsonOf,
  type Layout,
  parseStored,
  planRows,
  RECORDS,
  withoutReferences,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import { allowsCursorSecrets, type StoreClient, withCursorSecret } from '@synod/store-client';
import type { RowPage } from '../moment/moment-rows';
import type { SavedRow } from '../part';
import type { OnProgress, Progress } from '../progress';
import { readRestoreTime } from '../restore-time';
import { bytesOf, checkFree, Reservation, storedDefinition } from './reservation';
import { isContent, type RowSource, savedDefinition } from './saved-collection';

export interface CollectionRestore {
  /** Collection in the backup. */
  readonly from: Layout;
  /** Collection to create. */
  readonly to: Layout;
  /** Opens the rows of the backup whose keys pass a filter. */
  readonly open: (only: (key: Buffer) => boolean) => Promise<RowSource>;
  /** Runs before the first write, and throws to refuse the restore. */
  readonly accept?: ((saved: SavedCollection) => Promise<void>) | undefined;
  readonly onProgress?: OnProgress | undefined;
}

/** Collection in a backup, with its references. */
export interface SavedCollection {
  readonly definition: Definition;
  /** Yields the records that have not expired, in any order. May be called several times. */
  readonly records: () => AsyncIterable<{ readonly record: Fields; readonly bytes: number }>;
}

export interface RestoredCollection {
  readonly timestamp: bigint;
  /** An index in the state `building` has no entries yet, as if it had just been declared. */
  readonly definition: Definition;
  /** Definition in the backup. Its references and referrers are not restored. */
  readonly saved: Definition;
  readonly records: number;
  /** Number of records that were left out because they had expired. */
  readonly expired: number;
  /** Whether an unfinished restore was replaced. */
  readonly tookOver: boolean;
}

interface Copy extends CollectionRestore {
  readonly source: RowSource;
  readonly definition: Definition;
}

/** Limits of the rows that wait in memory for their write. */
const PENDING_ROWS = 4_000;
const PENDING_BYTES = 2 << 20;
/** Number of rows between two reports of progress. */
const PROGRESS_ROWS = 1_000;

/**
 * Creates a collection from a backup. After an interruption, a second call begins again. Of two calls at once, the later one wins.
 * @throws {SynodError} `already-exists` if the name is taken; `not-found` if the backup lacks the collection
 */
export async function restoreCollection(store: StoreClient, restore: CollectionRestore): Promise<RestoredCollection> {
  const { from, to } = restore;
  // The reservation checks this again, but reading the backup may take long.
  checkFree(to, await storedDefinition(store, to));
  const source = await restore.open((key) => isContent(from, key) || isDefinitionKey(key));
  const saved = await savedDefinition(source, from);
  // A copy under another name may have other readers, who must not open the cursors of the original.
  const age = to.prefix.equals(from.prefix) ? 'old' : 'new';
  const alone = withoutReferences(saved);
  const definition = age === 'old' ? alone : { ...alone, cursorSecret: undefined, hadPlainCursors: undefined };
  const copy = { ...restore, source, definition };
  if (to.prefix.length > from.prefix.length) await checkKeySizes(copy);
  if (hasRules(saved)) await store.router.require('collection-rules', 'a restore of a collection with rules', {});
  if (storesFields(saved)) await store.router.require('stored-fields', 'a restore of an index with stores', {});
  await restore.accept?.({ definition: saved, records: () => livingRecords(store, copy) });

  const reservation = await Reservation.take(store, to, definition);
  const counts = await fill(store, reservation, copy);
  await reservation.publish((await allowsCursorSecrets(store)) ? withCursorSecret(store, definition, age) : definition);
  return { ...counts, timestamp: source.timestamp, definition, saved, tookOver: reservation.tookOver };
}

/** Checks that all keys stay within their limit. The name of a collection is a part of each. */
async function checkKeySizes(copy: Copy): Promise<void> {
  for await (const page of copy.source.pages()) {
    try {
      for (const row of contentOf(copy, page, 'verifying')) writesOf(copy, row);
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'invalid-argument') throw error;
      throw new SynodError(error.kind, `${error.message}; choose a name that is no longer than "${copy.from.name}"`);
    }
  }
}

async function* livingRecords(store: StoreClient, copy: Copy): ReturnType<SavedCollection['records']> {
  const { source, from } = copy;
  const { presentTs } = await readRestoreTime(store.timestamps, source.timestamp);
  for await (const page of source.pages()) {
    for (const row of contentOf(copy, page, 'verifying')) {
      const isRecord = from.placeOf(row.key).startsWith(RECORDS);
      if (isRecord && (row.deadline === undefined || row.deadline > presentTs))
        yield { record: parseStored(jsonOf(row)), bytes: row.value.length };
    }
  }
}

async function fill(
  store: StoreClient,
  reservation: Reservation,
  copy: Copy,
): Promise<Pick<RestoredCollection, 'records' | 'expired'>> {
  const { source, from } = copy;
  const counts = { records: 0, expired: 0 };
  const { nowTs, presentTs } = await readRestoreTime(store.timestamps, source.timestamp);
  const clockLag = presentTs - nowTs;
  let pending = { writes: [] as Write[], bytes: 0 };
  const flush = async (): Promise<void> => {
    // If a record expired before its entries were written, they would stay for ever.
    await reservation.write(pending.writes.filter(({ deadline }) => deadline === undefined));
    await reservation.write(pending.writes.filter(({ deadline }) => deadline !== undefined));
    pending = { writes: [], bytes: 0 };
  };
  for await (const page of source.pages()) {
    for (const row of contentOf(copy, page, 'restoring')) {
      const deadline = row.deadline === undefined ? undefined : row.deadline - clockLag;
      if (deadline !== undefined && deadline <= nowTs) {
        counts.expired++;
        continue;
      }
      if (from.placeOf(row.key).startsWith(RECORDS)) counts.records++;
      for (const write of writesOf(copy, { ...row, deadline })) {
        pending.writes.push(write);
        pending.bytes += bytesOf(write);
      }
      if (pending.writes.length >= PENDING_ROWS || pending.bytes >= PENDING_BYTES) await flush();
    }
    await flush();
  }
  return counts;
}

/** Yields the collection's rows in a page, and reports the progress meanwhile. One page may hold the whole collection. */
function* contentOf({ from, onProgress }: Copy, page: RowPage, phase: Progress['phase']): Generator<SavedRow> {
  const { rows, fraction, endFraction = fraction } = page;
  onProgress?.({ phase, fraction });
  for (const [at, row] of rows.entries()) {
    if (at > 0 && at % PROGRESS_ROWS === 0)
      onProgress?.({ phase, fraction: fraction + ((endFraction - fraction) * at) / rows.length });
    if (isContent(from, row.key)) yield row;
  }
}

/** Returns a saved row under the new name, and for a record also its entries in the ready indexes. */
function writesOf({ from, to, definition }: Copy, row: SavedRow): Write[] {
  const place = from.placeOf(row.key);
  const key = to.keyAt(to.checkSize(place, 'the key', definition.key));
  if (!place.startsWith(RECORDS)) return [{ key, value: row.value }];
  const json = jsonOf(row);
  const replacement = { draft: { place, json, record: parseStored(json) }, expiry: { deadline: row.deadline } };
  const indexes = definition.indexes.filter(({ state }) => state === 'ready');
  // The record comes last, so that no flush writes it before its entries.
  return planRows(to, { ...definition, indexes }, place, undefined, replacement).writes.toReversed();
}
