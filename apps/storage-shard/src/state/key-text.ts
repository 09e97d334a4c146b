import type { Key } from '@synod/two-phase-commit';

/** Converts a key into a string with one character for each byte. The strings have the same order as the keys. */
export function keyText(key: Buffer): Key {
  return key.toString('latin1');
}

export function keyBytes(text: Key): Buffer {
  return Buffer.from(text, 'latin1');
}

/** Formats a key for messages: as a JSON string, shortened to 64 characters. */
export function printableKey(text: Key): string {
  return JSON.stringify(text.length > 64 ? `${text.slice(0, 64)}…` : text);
}
