import type { Row } from '@synod/messages';
import type { OpenCollection } from './collection-reader';
import type { RowView, SnapshotRows } from './row-view';
import type { Definition, Index } from './definition';
import { decodeEntry, hasDependents, indexPlace, type Place, pointerTo, recordOf, RECORDS } from './layout';
import { rowsUnder } from './rows-under';
import { testOf } from './rules/violations';
import { packed } from './tuple';
import { storedEntries } from './write-plan';

interface CheckHooks {
  /** Further check of each record's row. */
  readonly examine?: ((row: Row) => Promise<void>) | undefined;
  /** Receives the number of records that are checked so far. */
  readonly onRecords?: ((count: number) => void) | undefined;
  /** Writes the entries of a record again whose carried values are wrong. They then count as no problem. */
  readonly repair?: ((index: Index, record: Place) => Promise<void>) | undefined;
}

const PROBLEMS_MAX = 100;

/**
 * Compares records and entries in both directions, `limit` rows at a time, and tests the ready rules. An index that is being built may lack entries.
 */
export async function checkCollection(
  collection: OpenCollection,
  view: SnapshotRows,
  limit: number,
  { examine, onRecords, repair }: CheckHooks = {},
): Promise<{ records: number; entries: number; problems: string[] }> {
  const { reader, layout } = collection;
  const definition = await reader.definition(view);
  const found = { records: 0, entries: 0, problems: [] as string[] };
  const note = (problems: string[]): number =>
    found.problems.push(...problems.slice(0, PROBLEMS_MAX - found.problems.length));
  const confirmed = new Map<Index, number>();
  for await (const rows of rowsUnder(view, layout, RECORDS, limit)) {
    found.records += rows.length;
    note(await missingEntries(collection, view, definition, rows, confirmed, repair));
    note(await brokenRules(collection, view, definition, rows));
    if (examine !== undefined) for (const row of rows) await examine(row);
    onRecords?.(found.records);
  }
  for (const index of definition.indexes) {
    let count = 0;
    for await (const rows of rowsUnder(view, layout, indexPlace(index.id), limit)) count += rows.length;
    found.entries += count;
    // If the records account for all entries, none is stray. The search would split a text once for each of its words.
    if (count === confirmed.get(index)) continue;
    for await (const rows of rowsUnder(view, layout, indexPlace(index.id), limit))
      note(await strayEntries(collection, view, index, rows));
  }
  return found;
}

async function brokenRules(
  { layout }: OpenCollection,
  view: SnapshotRows,
  definition: Definition,
  records: readonly Row[],
): Promise<string[]> {
  const { key, checks = [], references = [] } = definition;
  // An expired record is missing for every write, and is about to be deleted.
  const live = records.filter(({ deadline }) => deadline === undefined || deadline > view.readTs);
  const problems: string[] = [];
  for (const rule of [...checks, ...references].filter(({ state }) => state === 'ready'))
    for (const row of await testOf(layout, definition, rule)(view, live))
      problems.push(`the record ${layout.keyText(key, layout.placeOf(row.key))} breaks the rule ${rule.name}`);
  return problems;
}

/** @param confirmed receives the number of each index's entries that are as their records need them */
async function missingEntries(
  { layout }: OpenCollection,
  view: RowView,
  { key, indexes }: Definition,
  records: readonly Row[],
  confirmed: Map<Index, number>,
  repair: CheckHooks['repair'],
): Promise<string[]> {
  const ready = indexes.filter(({ state }) => state === 'ready');
  const expected = records.flatMap((row) => {
    const [owner, record] = [layout.placeOf(row.key), recordOf(row)];
    const copiedKey = hasDependents(row) ? undefined : key;
    return ready
      .flatMap((index) => layout.entriesOf(index, owner, record, copiedKey))
      .map((entry) => ({ ...entry, owner }));
  });
  const stored = await view.read(expected.map(({ place }) => layout.keyAt(place)));
  const problems = new Set<string>();
  const repaired = new Set<string>();
  for (const [at, { index, owner, value }] of expected.entries()) {
    const found = stored[at] && packed(stored[at].value);
    if (found === value) confirmed.set(index, (confirmed.get(index) ?? 0) + 1);
    else if (index.stores === undefined || found?.startsWith(pointerTo(owner)) !== true)
      problems.add(`the index ${index.name} lacks an entry of the record ${layout.keyText(key, owner)}`);
    else if (repair === undefined)
      problems.add(`the index ${index.name} carries wrong values of the record ${layout.keyText(key, owner)}`);
    else if (!repaired.has(index.id + owner)) {
      repaired.add(index.id + owner);
      await repair(index, owner);
    }
  }
  return [...problems];
}

async function strayEntries(
  { layout, declared }: OpenCollection,
  view: RowView,
  index: Index,
  entries: readonly Row[],
): Promise<string[]> {
  const records = await view.read(entries.map(({ value }) => layout.keyAt(decodeEntry(value).record)));
  return entries.flatMap(({ key, value }, at) => {
    const [row, owner, place] = [records[at], decodeEntry(value).record, layout.placeOf(key)];
    if (row && storedEntries(layout, index, owner, recordOf(row)).some((entry) => entry.place === place)) return [];
    return `the index ${index.name} has a stray entry of the ${row ? '' : 'missing '}record ${layout.keyText(declared.key, owner)}`;
  });
}
