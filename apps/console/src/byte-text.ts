import { SynodError } from '@synod/runtime';
import { readableText } from '@synod/service-kit';
import type { Draft, Shown } from './api';

/** Maximum number of bytes of a key that the console shows. No key in the store is longer. */
export const KEY_SHOWN_BYTES = 4_096;

/** Reverses `readableText`: returns the bytes for a text in which `\xNN` stands for one byte. */
export function bytesOf(text: string): Buffer {
  const parts = text.split(/\\x([\da-fA-F]{2})/);
  return Buffer.concat(parts.map((part, index) => Buffer.from(part, index % 2 === 1 ? 'hex' : 'utf8')));
}

export function shownName(name: string): string {
  return readableText(Buffer.from(name));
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

/** Returns a value for the editor. A text field would change carriage returns and invalid UTF-8, so such values are escaped. */
export function draftOf(value: Buffer): Draft {
  const text = readableText(value, '\n\t\\');
  return value.equals(Buffer.from(text))
    ? { text, escaped: false }
    : { text: readableText(value, '\n\t'), escaped: true };
}

/**
 * Reverses `draftOf`.
 * @throws {SynodError} `invalid-argument` if the text has no exact bytes
 */
export function valueOfDraft({ text, escaped }: Draft): Buffer {
  if (Buffer.from(text).toString() !== text)
    throw new SynodError('invalid-argument', 'the text contains half of a surrogate pair');
  if (!escaped) return Buffer.from(text);
  if (/\\(?!x[\da-fA-F]{2})/.test(text))
    throw new SynodError(
      'invalid-argument',
      'a backslash must begin a byte such as \\x0d; write \\x5c for a backslash',
    );
  return bytesOf(text);
}

function shown(bytes: Buffer, bytesMax: number, kept: string): Shown {
  return { text: readableText(bytes.subarray(0, bytesMax), kept), bytes: bytes.length, cut: bytes.length > bytesMax };
}
