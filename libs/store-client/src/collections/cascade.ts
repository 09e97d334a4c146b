// The deletion of a parent goes through the references that name it, level by level:
//   cascade    deletes the children, which are the parents of the next level
//   setNull    clears the fields of the children that remain after the last level
//   restrict   demands that no child is left when the transaction ends (reference-checks.ts)
import type { Row } from '@synod/messages';
import {
  allEnded,
  childRange,
  CollectionReader,
  decodeEntry,
  type Definition,
  type Edit,
  encodeDraft,
  type Index,
  isEnforced,
  keyEntryOf,
  type OpenCollection,
  parentPlace,
  type Place,
  readyChildSource,
  recordOf,
  type Reference,
  type Replacement,
  type RowView,
  siblingOf,
  stringifyRecord,
} from '@synod/records';
import { successor, SynodError } from '@synod/runtime';
import { PARALLEL_SCANS, type ReferenceChecks } from './reference-checks';

/** Records that one edit has deleted in a collection with referrers. */
export interface DeletedParents {
  readonly collection: OpenCollection;
  readonly definition: Definition;
  readonly places: readonly Place[];
}

/** Parts of the transaction in which a cascade runs. */
export interface CascadeParts {
  readonly checks: ReferenceChecks;
  /** Returns the rows as the writes so far have left them. */
  view(): RowView;
  /** The same, for a check at the end of the transaction. */
  finalView(): RowView;
  /**
   * Reports whether the caller would delete a child in its own collection anyway. Such a child then goes at once, and restricts nothing.
   */
  readonly takesAlong?: ((row: Row) => boolean | Promise<boolean>) | undefined;
  /** Edits records, and leaves their children to the caller. */
  edit(collection: OpenCollection, edits: readonly Edit[]): Promise<DeletedParents | undefined>;
}

/** One reference to deleted records. */
interface Children {
  readonly parents: DeletedParents;
  readonly collection: OpenCollection & { readonly declared: Definition };
  readonly reference: Reference;
}

/** Number of children that are listed and edited at a time. */
const PAGE_ROWS = 500;

/** Readers of the collections that refer to one. They keep their decoded definitions between transactions. */
const referrerReaders = new WeakMap<CollectionReader, Map<string, CollectionReader>>();

/** Applies the references to deleted records. After an error, the transaction cannot commit. */
export async function cascade(parts: CascadeParts, first: DeletedParents): Promise<void> {
  const levels = [first];
  const toClear: Children[] = [];
  let firstChanged: Children | undefined;
  try {
    for (const parents of levels) {
      // Deletions commute, so the references of one level share their round trips.
      const deletions: Promise<DeletedParents[]>[] = [];
      for (const children of await referencesTo(parts.view(), parents)) {
        const { onDelete } = children.reference;
        const takesAlong =
          children.collection.layout.name === first.collection.layout.name ? parts.takesAlong : undefined;
        if (onDelete === 'restrict') demandNoChildren(parts, children);
        if (onDelete === 'restrict' && takesAlong === undefined) continue;
        firstChanged ??= children;
        const deletion = async (row: Row): Promise<Replacement | undefined> =>
          (await takesAlong?.(row)) === true || onDelete === 'cascade' ? { draft: undefined } : undefined;
        if (onDelete === 'setNull') toClear.push(children);
        else deletions.push(editChildren(parts, children, deletion));
      }
      levels.push(...(await allEnded(deletions)).flat());
    }
    // Two references of one collection may share a field, so they take turns.
    const clearAll = async (references: readonly Children[]): Promise<void> => {
      for (const children of references) await editChildren(parts, children, (row) => cleared(children, row));
    };
    await allEnded([...Map.groupBy(toClear, ({ collection }) => collection.layout.name).values()].map(clearAll));
  } catch (error) {
    const explained = withCause(firstChanged === undefined ? error : withAdvice(error, firstChanged), first);
    parts.checks.fail(explained);
    throw explained;
  }
}

async function referencesTo(view: RowView, parents: DeletedParents): Promise<Children[]> {
  const { layout, reader } = parents.collection;
  const known = referrerReaders.getOrInsertComputed(reader, () => new Map());
  const readers = (parents.definition.referrers ?? []).map((name) =>
    known.getOrInsertComputed(name, () => new CollectionReader(siblingOf(layout, name))),
  );
  const rows = await view.read(readers.map((each) => each.layout.prefix));
  return readers.flatMap((reader, at) => {
    const declared = reader.definitionIn(rows[at]);
    // The declaration has asked for `setNull`, so the write goes ahead even if the schema gives no shape.
    const writer = { hasSchema: false, hasDerive: false, isRaw: declared.shape === 'unknown' };
    const collection = { layout: reader.layout, reader, declared, writer };
    return (declared.references ?? [])
      .filter((reference) => reference.collection === layout.name && isEnforced(reference))
      .map((reference) => ({ parents, collection, reference }));
  });
}

function demandNoChildren(parts: CascadeParts, children: Children): void {
  const { parents, collection, reference } = children;
  const { layout, declared } = collection;
  for (const place of parents.places) {
    const ifMissing = async (): Promise<SynodError | undefined> => {
      const view = parts.finalView();
      for await (const [child] of childrenOf(view, children, place)) {
        // An entry has no deadline. If its record has expired, this read makes the transaction run again without the record.
        await view.read([layout.keyAt(child as Place)]);
        const problem = `the record ${layout.keyText(declared.key, child as Place)} of ${layout.name} refers to it`;
        return parents.collection.layout.error(
          'failed-precondition',
          `${nameOf(parents, place)} cannot be deleted, because ${problem} by the reference ${reference.name}; ` +
            `delete or change all such records first: ${childQuery(children, place)}`,
          { reason: 'record-referenced', rule: reference.name },
        );
      }
      return undefined;
    };
    const parent = keyEntryOf(layout, reference, place);
    parts.checks.set(parent, `${layout.name}/${reference.name}`, { parent, ifMissing });
  }
}

/** Edits all children of the deleted parents, and returns those that were parents themselves. */
async function editChildren(
  parts: CascadeParts,
  children: Children,
  replace: (row: Row) => ReturnType<Edit['decide']>,
): Promise<DeletedParents[]> {
  const { parents, collection, reference } = children;
  const view = parts.view();
  const deleted: DeletedParents[] = [];
  const editAll = async (parent: Place): Promise<void> => {
    // Another call of the transaction may have moved the child since the view began.
    const decide: Edit['decide'] = (row) =>
      row !== undefined && parentPlace(reference, recordOf(row)) === parent ? replace(row) : undefined;
    for await (const places of childrenOf(view, children, parent)) {
      const edits = places.map((place) => ({ place, decide }));
      const next = await parts.edit(collection, edits);
      if (next !== undefined) deleted.push(next);
    }
  };
  for (let at = 0; at < parents.places.length; at += PARALLEL_SCANS)
    await allEnded(parents.places.slice(at, at + PARALLEL_SCANS).map(editAll));
  const [first] = deleted;
  return first === undefined ? [] : [{ ...first, places: deleted.flatMap(({ places }) => places) }];
}

/** Yields the places of a parent's children, in pages that are not empty. */
async function* childrenOf(
  view: RowView,
  { collection: { layout, declared }, reference }: Children,
  parent: Place,
): AsyncGenerator<Place[], void> {
  // A reference is enforced only while it has a ready source.
  const source = readyChildSource(declared, reference) as 'key' | Index;
  const range = childRange(layout, declared, reference, source, parent);
  for (let start: Buffer | undefined = range.start; start !== undefined;) {
    const page = await view.scan({ start, end: range.end, reverse: false, keysOnly: source === 'key' }, PAGE_ROWS);
    const places = page.rows.map((row) => (source === 'key' ? layout.placeOf(row.key) : decodeEntry(row.value).record));
    // An index with an array has several entries for one record.
    if (places.length > 0) yield [...new Set(places)];
    start = page.after && successor(page.after);
  }
}

function cleared({ collection: { layout, declared }, reference }: Children, row: Row): Replacement {
  const nulls = Object.fromEntries((reference.clear ?? []).map((field) => [field, null]));
  return { draft: encodeDraft(layout, declared, { ...recordOf(row), ...nulls }), expiry: { deadline: row.deadline } };
}

/** Tells the caller that an error comes from the children, and how to delete them if they are too many. */
function withAdvice(error: unknown, children: Children): unknown {
  if (!(error instanceof SynodError) || error.kind !== 'invalid-argument') return error;
  const { parents, collection, reference } = children;
  const [place] = parents.places as [Place];
  const subject = parents.places.length === 1 ? nameOf(parents, place) : `${parents.places.length} records`;
  const fail = (problem: string, details: SynodError['details']): SynodError =>
    parents.collection.layout.error(error.kind, `${subject} cannot be deleted, because ${problem}`, details);
  if (error.details.reason !== 'too-large')
    return fail(`a reference would change another record: ${error.message}`, error.details);
  const clearing = Object.fromEntries((reference.clear ?? []).map((field) => [field, null]));
  const call = reference.onDelete === 'setNull' ? `updateMany(${stringifyRecord(clearing)})` : 'deleteMany()';
  return fail(
    `the reference ${reference.name} of ${collection.layout.name} would change more records than a transaction holds; ` +
      `nothing was written. Begin with the children, in batches: ${childQuery(children, place)}.${call}`,
    { reason: 'too-large', rule: reference.name, cause: error },
  );
}

/** Tells a caller why its deletion needs the rights to another collection. */
function withCause(error: unknown, { collection }: DeletedParents): unknown {
  if (!(error instanceof SynodError) || error.kind !== 'permission-denied') return error;
  const problem = `a deletion needs the rights to the collections that refer to its record: ${error.message}`;
  return collection.layout.error(error.kind, problem, error.details);
}

function nameOf({ collection, definition }: DeletedParents, place: Place): string {
  return `the record ${collection.layout.keyText(definition.key, place)}`;
}

/** Returns the call that finds the children of a parent. */
function childQuery({ parents, collection, reference }: Children, place: Place): string {
  const { layout } = parents.collection;
  const key = layout.keyFields(parents.definition.key, place);
  const condition = Object.fromEntries(Object.entries(reference.on).map(([field, own]) => [own, key[field]]));
  return `${collection.layout.name}.find(${stringifyRecord(condition)})`;
}
