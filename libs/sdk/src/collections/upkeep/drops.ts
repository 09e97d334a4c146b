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
  type Place,
  type Reference,
  removeReference,
  siblingOf,
  withChildIndexes,
  withDropped,
  withoutPart,
} from '@synod/records';
import type { Call } from '@synod/runtime';
import { writeConditionally } from '@synod/store-client';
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

/** Removes an index or a rule from the definition, and reports whether it was there. Then deletes the entries that nothing needs any more. */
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
  if (kind !== 'check') await eraseEntries(context, [...new Set([name, ...parents])], nextCall);
  return existed;
}

/** Stops all writers, deletes the rows, and at last the definition. */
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
  await eraseEntries(context, [...new Set(parents)], nextCall);
  await erase(context, layout, NULL, HIGHEST, ({ dropping }) => dropping === true, nextCall);
  // If the version differs, another process has finished the drop.
  const checks = [{ key, version: marked.version }];
  await writeConditionally(
    store,
    { kind: 'conditional', key, checks, writes: [{ key, value: undefined }] },
    nextCall(),
  );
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

/** Deletes the entries of all indexes that were ever removed from some collections. */
async function eraseEntries(context: Context, collections: readonly string[], nextCall: () => Call): Promise<void> {
  for (const name of collections) {
    const layout = siblingOf(context.layout, name);
    const row = await newestRow(context, layout.prefix, nextCall());
    if (row === undefined) continue;
    const definition = decodeDefinition(name, row.value);
    const { checks = [], references = [], nextId } = definition;
    const ruleIds = new Set([...checks, ...references].map(({ id }) => id));
    for (let id = 1; id < nextId; id++) {
      const isUnused = ({ indexes }: Definition): boolean => indexes.every((index) => index.id !== id);
      if (isUnused(definition) && !ruleIds.has(id))
        await erase(context, layout, indexPlace(id), indexPlace(id + 1), isUnused, nextCall);
    }
  }
}

/** Deletes a range of rows, for as long as the definition says that nobody uses them. The collection may be declared anew meanwhile. */
async function erase(
  context: Context,
  layout: Layout,
  from: Place,
  to: Place,
  isUnused: (definition: Definition) => boolean,
  nextCall: () => Call,
): Promise<void> {
  const { store, pageRows: limit } = context;
  const range = { start: layout.keyAt(from), end: layout.keyAt(to) };
  for await (const { rows } of store.pages(range, { limit, keysOnly: true, nextCall })) {
    const writes = rows.map(({ key }) => ({ key, value: undefined }));
    while (writes[0] !== undefined) {
      const row = await newestRow(context, layout.prefix, nextCall());
      if (row === undefined || !isUnused(decodeDefinition(layout.name, row.value))) return;
      const checks = [{ key: row.key, version: row.version }];
      const { outcome } = await writeConditionally(
        store,
        { kind: 'conditional', key: writes[0].key, checks, writes },
        nextCall(),
      );
      if (outcome === 'written') break;
    }
  }
}
