import { isUtf8 } from 'node:buffer';
import type { Shown } from './api';

/** Maximum number of bytes of a key that the console shows. No key in the store is longer. */
export const KEY_SHOWN_BYTES = 4_096;

/** Characters that would be invisible, reorder the text around them, or look like an escape. */
const UNSHOWN = /[\p{C}\p{Zl}\p{Zp}\\]/u;

/**
 * Returns bytes as text from which `bytesOf` restores them. Readable UTF-8 stays as it is. Every other byte becomes `\xNN`.
 * @param kept control characters that stay as they are
 */
export function textOf(bytes: Buffer, kept = ''): string {
  let text = '';
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at] ?? 0;
    const encoded = bytes.subarray(at, at + (first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4));
    const character = isUtf8(encoded) ? encoded.toString() : undefined;
    const isShown = character !== undefined && (!UNSHOWN.test(character) || kept.includes(character));
    text += isShown ? character : `\\x${first.toString(16).padStart(2, '0')}`;
    at += isShown ? encoded.length : 1;
  }
  return text;
}

/** Returns the bytes for a text in which `\xNN` stands for one byte. */
export function bytesOf(text: string): Buffer {
  const parts = text.split(/\\x([\da-fA-F]{2})/);
  return Buffer.concat(parts.map((part, index) => Buffer.from(part, index % 2 === 1 ? 'hex' : 'utf8')));
}

export function shownKey(key: Buffer): Shown {
  return shown(key, KEY_SHOWN_BYTES, '');
}

/**
 * Returns the beginning of a value for display. Line breaks, tabs and backslashes are not escaped, because the text is never parsed back.
 */
export function shownValue(value: Buffer, bytesMax: number): Shown {
  return shown(value, bytesMax, '\n\t\\');
}

function shown(bytes: Buffer, bytesMax: number, kept: string): Shown {
  return { text: textOf(bytes.subarray(0, bytesMax), kept), bytes: bytes.length, cut: bytes.length > bytesMax };
}
