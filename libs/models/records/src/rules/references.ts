// A child must know that its parent exists, but must not depend on the parent's version: each update of a customer would abort the inserts
// of its orders. So a collection with referrers has a hidden unique index on its key. An entry there begins and ends with its record, and
// no update touches it. The write of a child reads that entry. The deletion of a parent deletes it, and reads the range of the children.
// Whichever commits second finds that its read has changed (invariant `no-orphans`).
import { expires, type Expiry, Namespace, type ScanRange } from '@synod/messages';
import { prefixEnd, type SynodError } from '@synod/runtime';
import { type Definition, type Index, isHiddenIndex } from '../definition';
import { describe } from '../field-error';
import { indexPlace, Layout, type Place, RECORDS } from '../layout';
import { type Fields, isPlain, stringifyRecord } from '../record-json';
import { encodeElement, type Packed, splitTuple } from '../tuple';
import type { Reference } from '../rule';

/** Parent that a record names after a write. */
export interface NamedParent {
  readonly reference: Reference;
  /** Key of the parent's entry in its key index; undefined if the record names none any more. */
  readonly key: Buffer | undefined;
}

const parentLayouts = new WeakMap<Reference, Layout>();

/** Returns the layout of another collection in the same namespace. */
export function siblingOf(layout: Layout, name: string): Layout {
  return Layout.in(Namespace.ofKey(layout.prefix, 'collections'), name);
}

export function isEnforced({ state }: Reference): boolean {
  return state !== 'preparing';
}

/**
 * Returns the references whose parents a write changes.
 * @param after undefined if the write deletes the record
 * @throws {SynodError} `invalid-argument` if a field can name no parent
 */
export function changedParents(
  layout: Layout,
  { key, references = [] }: Definition,
  place: Place,
  before: Fields | undefined,
  after: Fields | undefined,
): NamedParent[] {
  const changed: NamedParent[] = [];
  for (const reference of references) {
    if (!isEnforced(reference)) continue;
    const unfit = after && unfitField(reference, after);
    if (unfit !== undefined) {
      const problem = `the field ${JSON.stringify(unfit)} is ${describe(after?.[unfit])}, but must hold one value or null`;
      throw layout.error(
        'invalid-argument',
        `the record ${layout.keyText(key, place)} breaks the reference ${reference.name}: ${problem}`,
        { reason: 'parent-missing', rule: reference.name, field: unfit },
      );
    }
    const parent = after && parentPlace(reference, after);
    if (parent !== (before && parentPlace(reference, before)))
      changed.push({ reference, key: parent === undefined ? undefined : keyEntryOf(layout, reference, parent) });
  }
  return changed;
}

/** Returns a field of a reference that holds an array or an object. */
export function unfitField({ fields }: Reference, record: Fields): string | undefined {
  return fields.find((field) => Array.isArray(ownValue(record, field)) || isPlain(ownValue(record, field)));
}

/** Returns the place of the parent that a record names; undefined if a field is null or unfit. */
export function parentPlace(reference: Reference, record: Fields): Place | undefined {
  if (unfitField(reference, record) !== undefined) return undefined;
  let place = RECORDS;
  for (const field of reference.fields) {
    const value = ownValue(record, field);
    if (value == null) return undefined;
    place += encodeElement(value, field);
  }
  return place;
}

/**
 * Returns the key of the row that exists for as long as a parent does.
 * @param layout layout of the children
 */
export function keyEntryOf(layout: Layout, reference: Reference, parent: Place): Buffer {
  const parents = parentLayouts.getOrInsertComputed(reference, ({ collection }) => siblingOf(layout, collection));
  const place = indexPlace(reference.keyIndex) + parent.slice(RECORDS.length);
  return parents.keyAt(parents.checkSize(place, `the key that ${layout.name} refers to`, reference.fields));
}

/** Returns the error for a record whose parent is missing. */
export function parentMissing(layout: Layout, key: readonly string[], reference: Reference, child: Fields): SynodError {
  const { name, collection, on } = reference;
  const parent = stringifyRecord(Object.fromEntries(Object.entries(on).map(([field, own]) => [field, child[own]])));
  const record = layout.keyText(key, layout.recordPlace(key, child));
  return layout.error(
    'failed-precondition',
    `the record ${record} breaks the reference ${name}: the record ${parent} does not exist in ${collection}`,
    { reason: 'parent-missing', rule: name },
  );
}

/** Refuses a deadline for a record that may be a parent. The shard that deletes an expired record knows nothing of its children. */
export function checkMayExpire(layout: Layout, { key, referrers }: Definition, place: Place, expiry: Expiry): void {
  if (referrers === undefined || !expires(expiry)) return;
  throw layout.error(
    'failed-precondition',
    `the record ${layout.keyText(key, place)} cannot have a deadline, because ${referrers.join(' and ')} may refer to it; ` +
      'store the time in a field, and delete by a query',
    { reason: 'record-referenced' },
  );
}

/** Returns the name of the hidden index that lists the children of a reference, if neither the key nor a declared index does. */
export function childIndexName({ name }: Reference): string {
  return `ref:${name}`;
}

/** Returns the key, or else the indexes, in which the children of one parent lie together. */
export function childSources({ key, indexes }: Definition, reference: Reference): 'key' | Index[] {
  const own = reference.fields;
  const leads = (fields: readonly string[]): boolean =>
    own.every((field) => fields.slice(0, own.length).includes(field));
  if (leads(key)) return 'key';
  return indexes.filter((index) => {
    const { fields, where, words, ignoreCase = [], descending = [], nullsHigh = [] } = index;
    const isPlainOrder = ![...ignoreCase, ...descending, ...nullsHigh].some((field) => own.includes(field));
    const isOthers = isHiddenIndex(index) && index.name !== childIndexName(reference);
    return leads(fields) && where === undefined && words === undefined && isPlainOrder && !isOthers;
  });
}

/** Returns the key, or a ready index, by which to find the children; undefined if all such indexes are still being built. */
export function readyChildSource(definition: Definition, reference: Reference): 'key' | Index | undefined {
  const sources = childSources(definition, reference);
  return sources === 'key' ? sources : sources.find(({ state }) => state === 'ready');
}

/** Returns the range of the records or index entries of a parent's children. */
export function childRange(
  layout: Layout,
  { key }: Definition,
  reference: Reference,
  source: 'key' | Index,
  parent: Place,
): ScanRange {
  const values = splitTuple(parent, RECORDS.length);
  const [head, fields] = source === 'key' ? [RECORDS, key] : [indexPlace(source.id), source.fields];
  const leading = fields.slice(0, values.length).map((field) => values[reference.fields.indexOf(field)] as Packed);
  const start = layout.keyAt(head + leading.join(''));
  return { start, end: prefixEnd(start) as Buffer };
}

function ownValue(record: Fields, field: string): unknown {
  return Object.hasOwn(record, field) ? record[field] : undefined;
}
