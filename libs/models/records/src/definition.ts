import { FORMATS, OLDEST_FORMATS, SynodError } from '@synod/runtime';
import { type Condition, EVERYTHING } from './conditions/condition';
import { parseCondition } from './conditions/condition-json';
import { collectionError } from './field-error';
import { orderText, type SortField } from './ordering';
import type { Check, DeclaredCheck, DeclaredReference, Reference } from './rule';
import type { JsonSchema } from './shape/keywords';

/** Index as an application declares it. */
export interface DeclaredIndex {
  readonly name: string;
  readonly fields: readonly string[];
  readonly unique: boolean;
  /** Text of the condition that the records of a partial index match. */
  readonly where?: string;
  /** Fields whose texts the index holds in lower case, in the order of `fields`. */
  readonly ignoreCase?: readonly string[];
  /** Fields that sort from the highest value down, in the order of `fields`. */
  readonly descending?: readonly string[];
  /** Fields in which null is the highest value, in the order of `fields`. */
  readonly nullsHigh?: readonly string[];
  /** Fields whose words the index holds after `fields`. */
  readonly words?: readonly string[];
  /** Further fields that each entry carries, in the order of their names. See stored-fields.ts. */
  readonly stores?: readonly string[];
}

export interface Declaration {
  readonly key: readonly string[];
  readonly indexes: readonly DeclaredIndex[];
  /** Number that the application raises with each release that changes the declaration; absent for 0. */
  readonly version?: number | undefined;
  /** Shape of the application's schema; `unknown` if the schema's library gives none. */
  readonly shape?: JsonSchema | 'unknown' | undefined;
  /** Whether the application computes fields at every write; absent if the declaration does not come with the application's schema. */
  readonly derives?: boolean | undefined;
  readonly checks?: readonly DeclaredCheck[] | undefined;
  readonly references?: readonly DeclaredReference[] | undefined;
}

/** Index or rule that was dropped at the present version. */
export interface Dropped {
  readonly kind: 'index' | 'check' | 'reference';
  readonly part: DeclaredIndex | DeclaredCheck | DeclaredReference;
}

export interface Index extends DeclaredIndex {
  /** Number in the keys of its entries. It is never reused, so entries of a dropped index cannot appear in a new one. */
  readonly id: number;
  /** Writers keep an index in both states. Only a ready one has the entries of all older records, and may be read. */
  readonly state: 'building' | 'ready';
  /** Mark of a stored index that is being built. See `lacksArrayMarks`. */
  readonly entersArrays?: true;
}

/**
 * Stored form of a collection's declarations. Every write depends on the version of this row, and so keeps exactly these indexes, whatever its process has
 * declared (invariant `index-equals-records`).
 */
export interface Definition extends Declaration {
  readonly indexes: readonly Index[];
  readonly derives?: true | undefined;
  readonly checks?: readonly Check[] | undefined;
  readonly references?: readonly Reference[] | undefined;
  /** Names of the collections with a reference to this one. */
  readonly referrers?: readonly string[] | undefined;
  readonly dropped?: readonly Dropped[] | undefined;
  /** Id of the next index or rule. */
  readonly nextId: number;
  /**
   * Key that encrypts the cursors of queries, in base64. It never changes, and no description or export of the collection may contain it.
   * Old data: absent until the upgrade from release 0.5.0 is finalized, because that release cannot read such cursors.
   */
  readonly cursorSecret?: string | undefined;
  /** Old data: whether the collection has existed without its secret, so that applications may hold unencrypted cursors. */
  readonly hadPlainCursors?: true | undefined;
  /** Whether the collection's rows are being deleted. */
  readonly dropping?: true;
  /** Whether a restore has begun to write the collection's rows, and has not finished. */
  readonly restoring?: true;
}

export const INDEXES_MAX = 64;
export const INDEX_FIELDS_MAX = 16;
/** Options of an index that list fields. */
export const INDEX_LISTS = ['ignoreCase', 'descending', 'nullsHigh', 'words', 'stores'] as const;
/** Name of the hidden index on the key of a collection that has referrers. See rules/references.ts. */
export const KEY_INDEX = 'ref:';
/** Fields that need format 5. A definition without them keeps format 4, which release 0.5.0 reads during an upgrade. */
const RULE_FIELDS = ['version', 'shape', 'derives', 'checks', 'references', 'referrers', 'dropped'] as const;
const FORMAT_WITHOUT = { rules: 4, stores: 5 } as const;
export const NAME = /^[\p{L}\p{N}_][\p{L}\p{N}_.-]{0,63}$/u;

const conditions = new WeakMap<DeclaredIndex, Condition>();

/** Returns the condition that a record must match to have entries in an index. */
export function whereOf(index: DeclaredIndex | undefined): Condition {
  if (index?.where === undefined) return EVERYTHING;
  if (!conditions.has(index)) conditions.set(index, parseCondition(index.where));
  return conditions.get(index) as Condition;
}

/** Reports whether an index serves a reference, and comes and goes with it. No declared name has a colon. */
export function isHiddenIndex({ name }: Pick<DeclaredIndex, 'name'>): boolean {
  return name.startsWith(KEY_INDEX);
}

/** Returns a copy of the declared parts of an index. */
export function asDeclared(index: DeclaredIndex): DeclaredIndex {
  const { name, fields, unique, where } = index;
  const lists: Partial<Record<(typeof INDEX_LISTS)[number], string[]>> = {};
  for (const list of INDEX_LISTS) if (index[list]?.length) lists[list] = [...index[list]];
  return { name, fields: [...fields], unique, ...(where !== undefined && { where }), ...lists };
}

/** Returns the way in which an index sorts one of its fields. */
export function orderIn(
  { ignoreCase, descending, nullsHigh }: DeclaredIndex,
  field: string,
): SortField & { readonly ignoreCase: boolean } {
  return {
    field,
    isDescending: descending?.includes(field) === true,
    ignoreCase: ignoreCase?.includes(field) === true,
    nullsHigh: nullsHigh?.includes(field) === true,
  };
}

export function hasDirections(index: DeclaredIndex | undefined): boolean {
  return index?.descending !== undefined || index?.nullsHigh !== undefined;
}

/** Reports whether the keys in an index descend. As in a sort, they follow the last field. */
export function hasDescendingKeys(index: DeclaredIndex | undefined): boolean {
  return index?.descending?.includes(index.fields.at(-1) as string) === true;
}

/** Describes each field of an index for people, such as `at desc` or `words of title`. */
export function fieldTextsOf(index: DeclaredIndex): string[] {
  const texts = index.fields.map((field) => field + orderText(orderIn(index, field)));
  return index.words === undefined ? texts : [...texts, `words of ${index.words.join(' and ')}`];
}

/** Checks the name of a collection, an index or a rule. */
export function checkName(name: unknown, what: string): asserts name is string {
  if (typeof name === 'string' && NAME.test(name)) return;
  const rule = '1 to 64 letters, digits and the signs _ . -, and begins with no dot or dash';
  throw new SynodError('invalid-argument', `the name of ${what} has ${rule}`);
}

/** Reports whether the name of a field looks like another library's notation for an order. A declaration refuses such a name. */
export function namesDirection(field: string): boolean {
  return /^-| (asc|desc)$/i.test(field);
}

/** Reports whether a definition needs the store's feature `collection-rules`. */
export function hasRules(definition: Definition): boolean {
  return RULE_FIELDS.some((field) => definition[field] !== undefined);
}

/** Reports whether a declaration needs the store's feature `stored-fields`. */
export function storesFields({ indexes }: Declaration): boolean {
  return indexes.some(({ stores }) => stores !== undefined);
}

export function encodeDefinition(definition: Definition): Buffer {
  const indexes = definition.indexes.map((index) =>
    index.state === 'building' ? { ...index, entersArrays: true } : index,
  );
  const plainFormat = hasRules(definition) ? FORMAT_WITHOUT.stores : FORMAT_WITHOUT.rules;
  const format = storesFields(definition) ? FORMATS.collectionRows : plainFormat;
  return Buffer.from(JSON.stringify({ format, ...definition, indexes }));
}

/**
 * Reports whether a stored definition must be encoded again before a record is written. Release 0.5.0 begins a build without the mark
 * `entersArrays`. Until the mark is there, it assumes that records with arrays of objects have no entries, and would leave them behind.
 */
export function lacksArrayMarks({ indexes }: Definition): boolean {
  return indexes.some(({ state, entersArrays }) => state === 'building' && entersArrays !== true);
}

/**
 * Reads a definition of any format. Each format has only added optional fields.
 * @throws {SynodError} `failed-precondition` if a later release has written the collection
 */
export function decodeDefinition(collection: string, value: Buffer): Definition {
  const { format, ...definition } = JSON.parse(value.toString()) as Definition & { format: number };
  if (format >= OLDEST_FORMATS.collectionRows && format <= FORMATS.collectionRows) return definition;
  const problem = `it has format ${format}, and this release reads ${FORMATS.collectionRows}; upgrade the package synod`;
  throw collectionError(collection, 'failed-precondition', problem);
}

/** Returns the definition with which a drop begins. A drop ends an unfinished restore. */
export function asDropping({ key, indexes, nextId }: Definition): Definition {
  return { key, indexes, nextId, dropping: true };
}

/** @throws {SynodError} `failed-precondition` if the restore of the collection is unfinished */
export function checkNotRestoring(collection: string, definition: Definition | undefined): void {
  if (!definition?.restoring) return;
  const advice = `if "synod backup restore" has stopped, run it again, or run "synod collection drop ${collection}"`;
  throw collectionError(collection, 'failed-precondition', `its restore is unfinished; ${advice}`, {
    reason: 'collection-restoring',
  });
}

export function checkSameKey(collection: string, stored: Declaration, declared: Declaration): void {
  const [was, is] = [JSON.stringify(stored.key), JSON.stringify(declared.key)];
  if (was === is) return;
  const advice = 'a key cannot change, so copy the records to a new collection';
  throw collectionError(collection, 'failed-precondition', `its key is ${was}, but ${is} is declared; ${advice}`, {
    reason: 'declaration-differs',
  });
}
