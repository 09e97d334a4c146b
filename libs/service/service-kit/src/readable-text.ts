import { isUtf8 } from 'node:buffer';

/** Letter, mark or emoji beyond ASCII. */
const JOINABLE = String.raw`[[\p{L}\p{M}\p{Extended_Pictographic}\p{Emoji_Modifier}]--\p{ASCII}]`;
/** Joiner or non-joiner within a word or an emoji. Persian, the scripts of India and emoji are spelled with them. */
const SPELLING = String.raw`(?<=${JOINABLE})[\u200c\u200d](?=${JOINABLE})`;
/** Characters that would be invisible, reorder the text around them, or look like an escape. */
const UNSHOWN = new RegExp(String.raw`[\p{C}\p{Zl}\p{Zp}\\](?<!${SPELLING})`, 'gv');
/** Test that spares most of an export the slower search for `UNSHOWN`. */
const BEYOND_PLAIN_ASCII = /[^\t\n -~]/;

/**
 * Returns bytes as text for a page, a terminal or a pipe. Readable UTF-8 stays as it is. Every other byte becomes `\xNN`.
 * @param kept control characters that stay as they are
 */
export function readableText(bytes: Buffer, kept = ''): string {
  const validPart = (start: number, end: number): string =>
    replaceUnshown(bytes.toString('utf8', start, end), kept, (character) =>
      [...Buffer.from(character)].map(byteEscape).join(''),
    );
  if (isUtf8(bytes)) return validPart(0, bytes.length);
  let [text, start] = ['', 0];
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at] ?? 0;
    const size = first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    if (size === 1 ? first < 0x80 : isUtf8(bytes.subarray(at, at + size))) {
      at += size;
    } else {
      text += validPart(start, at) + byteEscape(first);
      start = ++at;
    }
  }
  return text + validPart(start, bytes.length);
}

/** Writes the control characters of a text as `\uNNNN`, except tabs and line feeds. JSON stays valid, and keeps its meaning. */
export function inertText(text: string): string {
  if (!BEYOND_PLAIN_ASCII.test(text)) return text;
  return replaceUnshown(text, '\n\t\\', (character) =>
    character.replaceAll(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}

function replaceUnshown(text: string, kept: string, escape: (character: string) => string): string {
  return text.replace(UNSHOWN, (character) => (kept.includes(character) ? character : escape(character)));
}

function byteEscape(byte: number): string {
  return `\\x${byte.toString(16).padStart(2, '0')}`;
}
