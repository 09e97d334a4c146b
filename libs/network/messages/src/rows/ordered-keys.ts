// Keys of the ordered span, in which collections lie. A shard knows three things about a collection:
//
// - The key that equals its prefix holds its definition. Invariant `writers-know-the-definition`: a write under the prefix commits only
//   together with a check of that row's version. A new index thus binds all writers from one log position on.
// - The value of an expiring row begins with its dependents. Invariant `dependents-expire-together`: they are deleted at one timestamp.
// - A deletion needs the definition and the rows of progress, so these may change on a full disk.
import { ByteReader, ByteWriter, SynodError } from '@synod/runtime';

export const ORDERED_PREFIX = '\0synod/c/';
/** First character, after the prefix, of a row with the progress of a bulk change. */
export const PROGRESS_MARK = 'p';
/** First character, after the prefix, of an index entry. */
export const ENTRY_MARK = 'i';
const SLASH = 0x2f;

export function isOrderedKey(key: Uint8Array): boolean {
  for (let at = 0; at < ORDERED_PREFIX.length; at++) if (key[at] !== ORDERED_PREFIX.charCodeAt(at)) return false;
  return true;
}

/**
 * Returns the prefix of all rows of a collection, which is also the key of its definition.
 * @throws {SynodError} `invalid-argument` if the name is empty or has a slash
 */
export function collectionPrefix(name: string): Buffer {
  if (name !== '' && !name.includes('/')) return Buffer.from(`${ORDERED_PREFIX}${name}/`);
  throw new SynodError(
    'invalid-argument',
    `the name of a collection is ${JSON.stringify(name)}: it must not be empty or have a "/"`,
  );
}

/** Returns the prefix of the collection that a key belongs to; undefined if there is none. */
export function definitionKeyOf(key: Buffer): Buffer | undefined {
  const length = prefixLengthOf(key);
  return length === undefined ? undefined : key.subarray(0, length);
}

function prefixLengthOf(key: Buffer): number | undefined {
  const slash = isOrderedKey(key) ? key.indexOf(SLASH, ORDERED_PREFIX.length) : -1;
  return slash > ORDERED_PREFIX.length ? slash + 1 : undefined;
}

/** Returns the name of the collection that a key belongs to; undefined if there is none. */
export function collectionOf(key: Buffer): string | undefined {
  return definitionKeyOf(key)?.subarray(ORDERED_PREFIX.length, -1).toString();
}

export function isDefinitionKey(key: Buffer): boolean {
  return prefixLengthOf(key) === key.length;
}

/** Reports whether a key holds the definition of a collection, or the progress of a bulk change. */
export function isUpkeepKey(key: Buffer): boolean {
  const at = prefixLengthOf(key);
  return at !== undefined && (at === key.length || key[at] === PROGRESS_MARK.charCodeAt(0));
}

/** Reports whether a key counts among the keys of a transaction. The definitions and index entries that its records bring along do not. */
export function isCountedKey(key: Buffer): boolean {
  const at = prefixLengthOf(key);
  return at === undefined || (at < key.length && key[at] !== ENTRY_MARK.charCodeAt(0));
}

/** Encodes the keys that expire with a row. They are stored without the collection's prefix, so no row can name one of another collection. */
export function encodeDependents(keys: readonly Buffer[]): Buffer {
  const to = new ByteWriter().varint(keys.length);
  for (const key of keys) to.blob(key.subarray(prefixLengthOf(key)));
  return to.finish();
}

/**
 * Splits the value of a row into its dependents and the rest.
 * @throws {SynodError} `corrupt` if the value does not begin with a list
 */
export function decodeDependents(key: Buffer, value: Buffer): { keys: Buffer[]; rest: Buffer } {
  if (value[0] === 0) return { keys: [], rest: value.subarray(1) };
  const prefix = definitionKeyOf(key) ?? key;
  const from = new ByteReader(value, 'list of dependents');
  const keys: Buffer[] = [];
  for (let left = from.varint(); left > 0; left--) keys.push(Buffer.concat([prefix, from.blob()]));
  return { keys, rest: value.subarray(encodeDependents(keys).length) };
}
