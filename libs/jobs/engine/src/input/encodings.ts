import { isUtf8 } from 'node:buffer';
import { markedEncoding } from '@synod/runtime';
import type { Reading } from '../settings/reading';
import { badInput } from '../attempt/failure';
import type { Block } from './block';

/** Number of valid UTF-8 characters beyond ASCII that no text in another encoding has by accident. */
const UTF8_PROOF_CHARACTERS = 10;

/** Returns the message for bytes that are needed as text, but are not UTF-8. */
export function invalidText(subject: string): string {
  return `${subject} is not valid UTF-8; name its encoding, such as gbk or windows-1252, in input.encoding (--encoding), or set input.invalidUtf8 (--invalid-utf8) to 'replace'`;
}

/** Fails the job unless a block is valid UTF-8. */
export function requireText({ document, offset, bytes }: Block): void {
  if (isUtf8(bytes)) return;
  const valid = Buffer.from(bytes.toString());
  const at = bytes.findIndex((byte, index) => byte !== valid[index]);
  throw badInput(invalidText(`the text at byte ${offset + Math.max(0, at)} of ${document.name}`));
}

/** Returns the encoding of a document, or undefined for UTF-8. A byte order mark wins over the settings. */
export function encodingOf(name: string, head: Buffer, { encoding }: Reading): string | undefined {
  const marked = markedEncoding(head);
  const named = encoding === undefined ? undefined : new TextDecoder(encoding).encoding;
  // A job that names UTF-8 may read any bytes.
  if (marked === 'utf-8' || named === 'utf-8')
    return marked === 'utf-16le' || marked === 'utf-16be' ? marked : undefined;
  if (marked?.startsWith('utf-32')) throw badInput(`${name} has the encoding UTF-32; save it as UTF-8 or UTF-16`);
  if (marked !== undefined) return marked;
  if (named === undefined) refuseUnmarkedUtf16(name, head);
  else if (!named.startsWith('utf-16') && isClearlyUtf8(head)) {
    throw badInput(`${name} is UTF-8, not ${encoding}; read it without input.encoding (--encoding)`);
  }
  return named;
}

/** Returns a function that converts the pieces of a document into UTF-8. A call without a piece ends the document. */
export function transcoder(name: string, encoding: string, { invalidUtf8 }: Reading): (piece?: Buffer) => Buffer {
  const decoder = new TextDecoder(encoding, { fatal: invalidUtf8 === 'fail', ignoreBOM: true });
  let offset = 0;
  return (piece) => {
    try {
      const text = decoder.decode(piece, { stream: piece !== undefined });
      offset += piece?.length ?? 0;
      return Buffer.from(text);
    } catch {
      throw badInput(
        `${name} is not valid ${encoding} after byte ${offset}; correct input.encoding (--encoding), or set input.invalidUtf8 (--invalid-utf8) to 'replace'`,
      );
    }
  };
}

/** Fails the job if every other byte is mostly zero. Such text is valid UTF-8, but no pattern or word would match. */
function refuseUnmarkedUtf16(name: string, head: Buffer): void {
  const start = head.subarray(0, 512);
  if (start.length < 4 || !start.includes(0)) return;
  const zeros = [0, 0];
  for (const [at, byte] of start.entries()) if (byte === 0) zeros[at % 2]!++;
  const [even = 0, odd = 0] = zeros;
  if (Math.max(even, odd) < Math.max(2, start.length / 6) || Math.min(even, odd) > start.length / 50) return;
  const guess = odd > even ? 'utf-16le' : 'utf-16be';
  throw badInput(
    `${name} looks like UTF-16 without a byte order mark; set input.encoding (--encoding) to '${guess}', or to 'utf-8'`,
  );
}

function isClearlyUtf8(head: Buffer): boolean {
  // The last character may be cut.
  const whole = head.subarray(0, head.findLastIndex((byte) => byte < 0x80) + 1);
  return isUtf8(whole) && whole.filter((byte) => byte >= 0xc0).length >= UTF8_PROOF_CHARACTERS;
}
