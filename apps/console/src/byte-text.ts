import { readableText } from '@synod/service-kit';
import type { Shown } from './api';

/** Maximum number of bytes of a key that the console shows. No key in the store is longer. */
export const KEY_SHOWN_BYTES = 4_096;

/** Reverses `readableText`: returns the bytes for a text in which `\xNN` stands for one byte. */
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
  return { text: readableText(bytes.subarray(0, bytesMax), kept), bytes: bytes.length, cut: bytes.length > bytesMax };
}
