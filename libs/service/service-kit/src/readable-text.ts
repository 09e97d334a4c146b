import { isUtf8 } from 'node:buffer';

/** Characters that would be invisible, reorder the text around them, or look like an escape. */
const UNSHOWN = /[\p{C}\p{Zl}\p{Zp}\\]/u;

/**
 * Returns bytes as text for a page or a terminal. Readable UTF-8 stays as it is. Every other byte becomes `\xNN`.
 * @param kept control characters that stay as they are
 */
export function readableText(bytes: Buffer, kept = ''): string {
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
