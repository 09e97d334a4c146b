import { isUtf8 } from 'node:buffer';
import { markedEncoding, transcoder } from '@synod/runtime';
import type { Reading } from '../settings/reading';
import { badInput } from '../attempt/failure';
import type { Block } from './block';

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

/**
 * Returns a function that converts the pieces of a document into UTF-8, or undefined if the document is UTF-8. A call without a piece ends
 * the document. A byte order mark wins over the settings.
 */
export function transcoderFor(name: string, head: Buffer, reading: Reading): ((piece?: Buffer) => Buffer) | undefined {
  const encoding = markedEncoding(head) ?? (reading.encoding && new TextDecoder(reading.encoding).encoding);
  if (encoding === undefined || encoding === 'utf-8') return undefined;
  const refusal = (offset: number): Error =>
    badInput(
      `${name} is not valid ${encoding} after byte ${offset}; correct input.encoding (--encoding), or set input.invalidUtf8 (--invalid-utf8) to 'replace'`,
    );
  return transcoder(encoding, reading.invalidUtf8 === 'fail' ? refusal : undefined);
}

/** Fails the job if every other byte of a text is mostly zero. Such text is valid UTF-8, but no pattern, word or column would match. */
export function refuseWideText(name: string, text: Buffer, { encoding }: Reading): void {
  const start = text.subarray(0, 512);
  if (encoding !== undefined || start.length < 4 || !start.includes(0)) return;
  const zeros = [0, 0];
  for (const [at, byte] of start.entries()) if (byte === 0) zeros[at % 2]!++;
  const [even = 0, odd = 0] = zeros;
  if (Math.max(even, odd) < Math.max(2, start.length / 6) || Math.min(even, odd) > start.length / 50) return;
  throw badInput(
    `${name} looks like UTF-16 without a byte order mark, or like UTF-32; save it as UTF-8, or set input.encoding (--encoding) to 'utf-16le', 'utf-16be' or 'utf-8'`,
  );
}
