import {
  checkConditional,
  type ConditionalWrite,
  expires,
  type Expiry,
  type ReadVersion,
  type Row,
  VALUE_BYTES_MAX,
  type Write,
} from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { ANY_VERSION } from '@synod/two-phase-commit';
import type { KnownDefinition, OpenCollection } from './collection-reader';
import { matchesAsIndexed } from './conditions/condition';
import { topNamesOf } from './conditions/unclear-paths';
import type { RowView } from './row-view';
import { type Definition, type Index, lacksArrayMarks, whereOf } from './definition';
import type { Draft } from './draft';
import { checkIndexPaths, checkIndexWork, fieldsToIndex } from './index-paths';
import { decodeEntry, hasDependents, type IndexEntry, jsonOf, type Layout, type Place, recordOf } from './layout';
import { type Fields, stringifyValue } from './record-json';
import { enforceChecks } from './rules/checks';
import { changedParents, checkMayExpire, type NamedParent } from './rules/references';
import { isBrokenRule } from './rule';
import { checkShape } from './rules/shape-guard';
import { packed, unpacked } from './tuple';

const DUPLICATES_NAMED = 10;

/** Fields of a record on which its entries in an index depend. */
const indexedNames = new WeakMap<Index, readonly string[]>();

/** New state of a record. */
export interface Replacement {
  /** Undefined deletes the record. */
  readonly draft: Draft | undefined;
  readonly expiry?: Expiry;
  /** Record of the row that is replaced, if the caller has parsed it, and has let nobody change it. */
  readonly stored?: Fields;
}

/** Write of one record, as a function of its present row. */
export interface Edit {
  readonly place: Place;
  /** Whether the record probably does not exist, so that the first try need not read it. */
  readonly isInsert?: boolean;
  /** Returns undefined to write nothing. May run more than once. */
  decide(row: Row | undefined): Replacement | undefined | Promise<Replacement | undefined>;
}

/** Writes that are right if the rows have the checked versions. */
export type PlannedWrite = Pick<ConditionalWrite, 'checks' | 'writes'>;

/** Rows that change with one record. */
export interface RowPlan {
  /** Write of the record, and then those of its entries. */
  readonly writes: readonly Write[];
  /** Unique entries among the writes. No other record may own them. */
  readonly taken: readonly IndexEntry[];
  /** Unique entries to delete if the record owns them. While an index is built, they may belong to a duplicate. */
  readonly doubtful: readonly IndexEntry[];
}

/** Rows that change with one record, and the rules that depend on other records. */
export interface WritePlan extends RowPlan {
  /** Parents that the record names anew. They must exist at the commit. */
  readonly parents: readonly NamedParent[];
  /** Whether the write deletes a record that may have children. */
  readonly deletesParent: boolean;
}

/**
 * Returns the writes that replace a record. Every writer of records passes here, so this is where a definition's indexes and rules are kept.
 * @throws {SynodError} if the record breaks a rule, or does not fit an index
 */
export function planWrite(
  collection: Pick<OpenCollection, 'layout' | 'writer'>,
  definition: Definition,
  place: Place,
  row: Row | undefined,
  replacement: Replacement,
): WritePlan {
  const { layout } = collection;
  const { draft, expiry = {} } = replacement;
  const before = row && (replacement.stored ?? recordOf(row));
  if (draft) checkRules(collection, definition, draft, before, expiry);
  const parents = changedParents(layout, definition, place, before, draft?.record);
  const { writes, taken, doubtful } = planRows(layout, definition, place, before, replacement, row);
  const deletesParent = row !== undefined && draft === undefined && definition.referrers !== undefined;
  return { writes, taken, doubtful, parents, deletesParent };
}

/** Throws what `planWrite` would throw for a new record, but builds no rows. */
export function checkInsert(
  collection: Pick<OpenCollection, 'layout' | 'writer'>,
  definition: Definition,
  draft: Draft,
  expiry: Expiry,
): void {
  const { layout } = collection;
  const { place, record, json } = draft;
  // Only the value of a large or expiring record can exceed its limit. A character takes up to three bytes.
  if (expires(expiry) || 3 * json.length >= VALUE_BYTES_MAX) {
    planWrite(collection, definition, place, undefined, { draft, expiry });
    return;
  }
  checkRules(collection, definition, draft, undefined, expiry);
  changedParents(layout, definition, place, undefined, record);
  for (const index of definition.indexes) layout.entriesOf(index, place, record, definition.key);
  for (const index of definition.indexes) checkIndexPaths(layout, index, record);
}

function checkRules(
  collection: Pick<OpenCollection, 'layout' | 'writer'>,
  definition: Definition,
  draft: Draft,
  before: Fields | undefined,
  expiry: Expiry,
): void {
  const { layout } = collection;
  checkShape(collection, definition, draft, before);
  enforceChecks(layout, definition, draft);
  checkMayExpire(layout, definition, draft.place, expiry);
  checkIndexWork(layout, definition.indexes, draft.record, draft.json.length);
}

/**
 * Returns the writes that keep all indexes of a definition (invariant `index-equals-records`). Only a restore calls this function by itself,
 * because a backup may hold any record that an earlier release or declaration has accepted.
 * @param row row that holds `before`
 */
export function planRows(
  layout: Layout,
  definition: Definition,
  place: Place,
  before: Fields | undefined,
  { draft, expiry = {} }: Replacement,
  row?: Row,
): RowPlan {
  const isExpiring = expires(expiry);
  // An expiring record lists all its entries.
  const indexes =
    before && draft && !isExpiring
      ? definition.indexes.filter((index) => !keepsEntries(index, before, draft.record))
      : definition.indexes;
  const stale = new Map<Place, IndexEntry>();
  for (const index of indexes) {
    const formerKey = index.stores && row && !hasDependents(row) ? definition.key : undefined;
    for (const entry of before ? storedEntries(layout, index, place, before, formerKey) : [])
      stale.set(entry.place, entry);
  }
  const key = isExpiring ? undefined : definition.key;
  const entries = draft ? indexes.flatMap((index) => layout.entriesOf(index, place, draft.record, key)) : [];
  if (draft) for (const index of definition.indexes) checkIndexPaths(layout, index, draft.record, before);
  const dependents = isExpiring ? entries.map((entry) => entry.place) : [];
  const writes: Write[] = [
    { key: layout.keyAt(place), value: draft && layout.recordValue(draft.json, dependents), ...expiry },
  ];
  const taken: IndexEntry[] = [];
  const doubtful: IndexEntry[] = [];
  for (const entry of entries) {
    const former = stale.size === 0 ? undefined : stale.get(entry.place);
    if (former !== undefined) stale.delete(entry.place);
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

/** Reports whether a write leaves the entries of an index as they are. A counter beside a long text then splits no words. */
function keepsEntries(index: Index, before: Fields, after: Fields): boolean {
  // The stored record may not fit an index that is being built. The write must then fail.
  if (index.words === undefined && index.state !== 'ready') return false;
  // Only the copies themselves show whether they change.
  if (index.stores !== undefined) return false;
  return (
    indexedNames.getOrInsertComputed(index, namesOf).every((name) => isSameValue(before[name], after[name])) &&
    (index.where === undefined || matchesAsIndexed(whereOf(index), before) === matchesAsIndexed(whereOf(index), after))
  );
}

function namesOf({ fields, words = [] }: Index): string[] {
  return [...fields, ...words].flatMap(topNamesOf);
}

function isSameValue(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object') return a === b;
  return a instanceof Date && b instanceof Date ? a.getTime() === b.getTime() : stringifyValue(a) === stringifyValue(b);
}

/** Returns the entries that a stored record can have. A record that does not fit a new index has none, and can still be mended. */
export function storedEntries(
  layout: Layout,
  index: Index,
  place: Place,
  record: Fields,
  key?: readonly string[],
): IndexEntry[] {
  try {
    return layout.entriesOf(index, place, record, key);
  } catch (error) {
    if (index.state === 'building' && isInvalid(error)) return [];
    throw error;
  }
}

/**
 * Plans the write of a record by the known definition; returns undefined if it needs a transaction. The plan checks the definition, the
 * record, the new unique entries and the new parents, in this order.
 */
export function plannedWrite(
  collection: Pick<OpenCollection, 'layout' | 'reader' | 'writer'>,
  place: Place,
  row: Row | undefined,
  replacement: Replacement,
): PlannedWrite | undefined {
  const { layout } = collection;
  const { known } = collection.reader;
  if (known === undefined || lacksArrayMarks(known.definition)) return undefined;
  try {
    const plan = planWrite(collection, known.definition, place, row, replacement);
    const { writes, taken, parents } = plan;
    if (plan.doubtful.length > 0 || plan.deletesParent) return undefined;
    const checks = [
      { key: layout.prefix, version: known.version },
      { key: (writes[0] as Write).key, version: row?.version ?? 0n },
    ];
    for (const entry of taken) checks.push({ key: layout.keyAt(entry.place), version: 0n });
    for (const parent of parents) if (parent.key) checks.push({ key: parent.key, version: ANY_VERSION });
    return { checks: parents.length > 0 ? distinct(checks) : checks, writes };
  } catch (error) {
    // The index or rule that refuses the record may have been dropped.
    if (isBrokenRule(error) || isInvalid(error)) return undefined;
    throw error;
  }
}

/** Returns the write of a record as one conditional mutation; undefined if it needs a transaction. */
export function mutationOf(...write: Parameters<typeof plannedWrite>): ConditionalWrite | undefined {
  const plan = plannedWrite(...write);
  return plan && conditionalOf(plan);
}

/** Returns a plan as a mutation; undefined if it writes nothing, or is so large that it needs a transaction. */
export function conditionalOf({ checks, writes }: PlannedWrite): ConditionalWrite | undefined {
  const [first] = writes;
  if (first === undefined) return undefined;
  const mutation = { kind: 'conditional', key: first.key, checks, writes } as const;
  try {
    checkConditional(mutation, 'the write');
    return mutation;
  } catch (error) {
    if (isInvalid(error)) return undefined;
    throw error;
  }
}

function isInvalid(error: unknown): boolean {
  return error instanceof SynodError && error.kind === 'invalid-argument';
}

/** Leaves one check of each parent, and none of a parent that the same write inserts. That insert checks that the entry is still free. */
function distinct(checks: ReadVersion[]): ReadVersion[] {
  const parents = checks.filter(({ version }) => version === ANY_VERSION);
  if (parents.length === 0) return checks;
  const others = checks.filter(({ version }) => version !== ANY_VERSION);
  const byKey = new Map(parents.map((check) => [packed(check.key), check]));
  for (const { key } of others) byKey.delete(packed(key));
  return [...others, ...byKey.values()];
}

/** Returns the writes that add stored records to an index that is being built. */
export async function planEntries(
  collection: OpenCollection,
  tx: Pick<RowView, 'read'>,
  index: Index,
  rows: readonly Row[],
): Promise<Write[]> {
  const { layout, reader } = collection;
  const definition = reader.known?.definition ?? { key: collection.declared.key, indexes: [index] };
  const writes: Write[] = [];
  const unique: [IndexEntry, Place][] = [];
  for (const row of rows) {
    try {
      const built = entriesToBuild(layout, definition, index, row);
      writes.push(...built.writes);
      for (const entry of built.taken) unique.push([entry, layout.placeOf(row.key)]);
    } catch (error) {
      throw atRecord(collection, row, error);
    }
  }
  await checkUnique(collection, tx, index, unique);
  return writes;
}

/** Plans the same for one record, and assumes that its unique entries are missing. Returns undefined if the index refuses the record. */
export function plannedEntries(
  { layout }: OpenCollection,
  { definition, version }: KnownDefinition,
  index: Index,
  row: Row,
): PlannedWrite | undefined {
  try {
    const { writes, taken } = entriesToBuild(layout, definition, index, row);
    const checks = [
      { key: layout.prefix, version },
      { key: row.key, version: row.version },
    ];
    for (const { place } of taken) checks.push({ key: layout.keyAt(place), version: 0n });
    return { checks, writes };
  } catch (error) {
    if (isInvalid(error)) return undefined;
    throw error;
  }
}

function entriesToBuild(
  layout: Layout,
  definition: Pick<Definition, 'key' | 'indexes'>,
  index: Index,
  row: Row,
): Omit<RowPlan, 'doubtful'> {
  const { key, deadline } = row;
  const record = fieldsToIndex(definition.indexes, index, row);
  checkIndexWork(layout, definition.indexes, record, row.value.length);
  const entries = layout.entriesOf(
    index,
    layout.placeOf(key),
    record,
    deadline === undefined ? definition.key : undefined,
  );
  checkIndexPaths(layout, index, record);
  const writes: Write[] = entries.map(({ place, value }) => ({ key: layout.keyAt(place), value: unpacked(value) }));
  const taken = entries.filter(({ isUnique }) => isUnique);
  if (deadline === undefined) return { writes, taken };
  // The new entries must expire with their record.
  const dependents = new Set([...layout.dependentsOf(row), ...entries.map((entry) => entry.place)]);
  writes.push({ key, value: layout.recordValue(jsonOf(row), [...dependents]), deadline });
  return { writes, taken };
}

async function checkUnique(
  { layout, declared }: OpenCollection,
  tx: Pick<RowView, 'read'>,
  index: Index,
  entries: readonly [IndexEntry, record: Place][],
): Promise<void> {
  const stored = await tx.read(entries.map(([{ place }]) => layout.keyAt(place)));
  const owners = new Map<Place, Place>();
  const duplicates: string[] = [];
  for (const [at, [{ place }, record]] of entries.entries()) {
    const row = stored[at];
    const owner = row ? decodeEntry(row.value).record : (owners.get(place) ?? record);
    owners.set(place, owner);
    if (owner !== record)
      duplicates.push([owner, record].map((each) => layout.keyText(declared.key, each)).join(' and '));
  }
  if (duplicates.length === 0) return;
  const pairs = duplicates.slice(0, DUPLICATES_NAMED).join(', ');
  throw layout.error('already-exists', `at least these records have the same ${index.fields.join(', ')}: ${pairs}`, {
    reason: 'unique-violation',
    index: index.name,
  });
}

/** Adds the key of a record to an error about its fields. */
export function atRecord({ layout, declared }: OpenCollection, row: Row, error: unknown): unknown {
  // The error of a rule names its record already.
  if (isBrokenRule(error)) return error;
  if (!(error instanceof SynodError) || !['invalid-argument', 'already-exists'].includes(error.kind)) return error;
  const key = layout.keyText(declared.key, layout.placeOf(row.key));
  return new SynodError(error.kind, `${error.message} (at the record ${key})`, error.details);
}
