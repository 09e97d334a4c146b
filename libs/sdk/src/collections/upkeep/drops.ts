import type { Row } from '@synod/messages';
import {
  asDropping,
  decodeDefinition,
  type Definition,
  type Definitions,
  HIGHEST,
  indexPlace,
  type Layout,
  NULL,
  PART_LISTS,
  type PartKind,
  type Reference,
  removeReference,
  siblingOf,
  withChildIndexes,
  withDropped,
  withoutPart,
} from '@synod/records';
import type { Call } from '@synod/runtime';
import { dropRange, writeConditionally } from '@synod/store-client';
import type { Context } from '../context';
import { newestRow } from '../writes/single-write';
import { changeDefinitions, storesRules } from './definitions';

type Part = NonNullable<Definition[(typeof PART_LISTS)[PartKind]]>[number];

/** Index or rule to remove. */
export interface Removal {
  readonly kind: PartKind;
  readonly matches: (part: Part, stored: Definition) => boolean;
  /** A part that a person has dropped returns only with a higher version. One whose build has failed may be declared again. */
  readonly cause: 'dropped' | 'failed';
}

/** Removes an index or a rule from the definition, and reports whether it was there. Then drops the entries that nothing needs any more. */
export async function removePart(context: Context, removal: Removal, nextCall: () => Call): Promise<boolean> {
  const { layout, reader } = context;
  const { name } = layout;
  const { kind } = removal;
  const isNoted = removal.cause === 'dropped' && (await storesRules(context, nextCall()));
  const partIn = (stored: Definition | undefined): Part | undefined =>
    stored?.[PART_LISTS[kind]]?.find((part) => removal.matches(part, stored));
  const parentsOf = (stored: Definition | undefined): string[] => {
    const part = partIn(stored);
    return part !== undefined && 'on' in part ? [part.collection] : [];
  };
  let parents: string[] = [];
  let existed = false;
  const row = await changeDefinitions(context, nextCall(), parentsOf, (all) => {
    const stored = all.get(name);
    const part = partIn(stored);
    parents = parentsOf(stored);
    existed = part !== undefined;
    if (stored === undefined || part === undefined) return;
    if (isNoted) all.set(name, withDropped(stored, kind, part));
    if ('on' in part) removeReference(all, name, part);
    else all.set(name, withChildIndexes(name, withoutPart(all.get(name) as Definition, kind, part.id), 'building'));
  });
  reader.definitionIn(row);
  if (kind !== 'check') await dropEntries(context, [...new Set([name, ...parents])], nextCall);
  return existed;
}

/** Stops all writers, drops the rows, and at last deletes the definition. */
export async function dropCollection(context: Context, nextCall: () => Call): Promise<void> {
  const { store, layout } = context;
  const { name, prefix: key } = layout;
  const referencesOf = (stored: Definition | undefined): Reference[] =>
    // A restore has not linked its collection to any parent yet.
    stored?.restoring ? [] : (stored?.references ?? []).filter(({ collection }) => collection !== name);
  const parentsOf = (stored: Definition | undefined): string[] => referencesOf(stored).map((each) => each.collection);
  let parents: string[] = [];
  const marked = await changeDefinitions(context, nextCall(), parentsOf, (all: Definitions) => {
    const stored = all.get(name);
    parents = parentsOf(stored);
    if (stored === undefined || stored.dropping) return;
    checkHasNoReferrers(layout, stored);
    for (const reference of referencesOf(stored)) removeReference(all, name, reference);
    all.set(name, asDropping(stored));
  });
  if (marked === undefined) return;
  await dropEntries(context, [...new Set(parents)], nextCall);
  const rows = { start: layout.keyAt(NULL), end: layout.keyAt(HIGHEST) };
  for (let row: Row | undefined = marked; row !== undefined && decodeDefinition(name, row.value).dropping;) {
    await dropRange(store, rows, row.version, nextCall);
    const [checks, writes] = [[{ key, version: row.version }], [{ key, value: undefined }]];
    const { outcome } = await writeConditionally(store, { kind: 'conditional', key, checks, writes }, nextCall());
    if (outcome === 'written') return;
    // Another process has finished the drop, or has only changed the definition, as `dropIndex` does.
    row = await newestRow(context, key, nextCall());
  }
}

function checkHasNoReferrers(layout: Layout, { referrers = [] }: Definition): void {
  const others = referrers.filter((name) => name !== layout.name);
  if (others.length === 0) return;
  throw layout.error(
    'failed-precondition',
    `it cannot be dropped while ${others.join(' and ')} may refer to it; first drop those collections, or their references`,
    { reason: 'record-referenced' },
  );
}

/** Drops the entries of all indexes that were ever removed from some collections. An earlier call may have ended before this step. */
async function dropEntries(context: Context, collections: readonly string[], nextCall: () => Call): Promise<void> {
  for (const name of collections) {
    const layout = siblingOf(context.layout, name);
    const row = await newestRow(context, layout.prefix, nextCall());
    if (row === undefined) continue;
    for (const [first, end] of removedIndexIds(decodeDefinition(name, row.value))) {
      const range = { start: layout.keyAt(indexPlace(first)), end: layout.keyAt(indexPlace(end)) };
      await dropRange(context.store, range, row.version, nextCall);
    }
  }
}

/** Yields the runs of ids between the present indexes, each without its end. Skips runs in which every id belongs to a rule. */
function* removedIndexIds({ indexes, checks = [], references = [], nextId }: Definition): Generator<[number, number]> {
  const ruleIds = [...checks, ...references].map(({ id }) => id);
  let first = 1;
  for (const end of [...indexes.map(({ id }) => id).sort((a, b) => a - b), nextId]) {
    const ruleCount = ruleIds.filter((id) => first <= id && id < end).length;
    if (end - first > ruleCount) yield [first, end];
    first = end + 1;
  }
}
