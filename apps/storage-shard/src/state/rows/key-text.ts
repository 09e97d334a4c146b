import { collectionOf, definitionKeyOf, ORDERED_PREFIX } from '@synod/messages';
import { rowText } from '@synod/records';
import type { Key } from '@synod/two-phase-commit';

/** Encodes a key as a Latin-1 string, which preserves sort order. */
export function keyText(key: Buffer): Key {
  return key.toString('latin1');
}

export function keyBytes(text: Key): Buffer {
  return Buffer.from(text, 'latin1');
}

/** Returns the key of the definition of a row's collection; undefined for a key of `kv`. */
export function definitionOf(text: Key): Key | undefined {
  const key = text.startsWith(ORDERED_PREFIX) ? definitionKeyOf(keyBytes(text)) : undefined;
  return key && keyText(key);
}

export function isDefinition(text: Key): boolean {
  return text.endsWith('/') && definitionOf(text) === text;
}

/** Formats a key for messages: as a JSON string, shortened to 64 characters. A key that is not UTF-8 has `\xNN` for bytes beyond ASCII. */
export function printableKey(text: Key): string {
  const decoded = keyBytes(text).toString();
  const isText = keyText(Buffer.from(decoded)) === text;
  const quoted = JSON.stringify((isText ? decoded : text).replace(/^(.{64}).+/su, '$1…'));
  return isText ? quoted : quoted.replaceAll(/[\x80-\xff]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16)}`);
}

/** Names a key for a message. Users never see the keys of a collection, so these go by their meaning. */
export function keyName(text: Key): string {
  return rowText(keyBytes(text)) ?? `key ${printableKey(text)}`;
}

export function rangeName(start: Key): string {
  const collection = collectionOf(keyBytes(start));
  if (collection === undefined) return `the range from ${printableKey(start)}`;
  return `the result of a query of the collection ${collection}`;
}
