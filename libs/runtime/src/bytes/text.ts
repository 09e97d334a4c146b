import { SynodError } from '../errors';

/** Byte order marks. The mark of UTF-32LE begins with that of UTF-16LE, so it comes first. */
const MARKS = [
  ['utf-8', [0xef, 0xbb, 0xbf]],
  ['utf-32le', [0xff, 0xfe, 0, 0]],
  ['utf-32be', [0, 0, 0xfe, 0xff]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
] as const;

/** Returns the encoding that the byte order mark at the start of a text names, or undefined if there is no mark. */
export function markedEncoding(bytes: Uint8Array): (typeof MARKS)[number][0] | undefined {
  return MARKS.find(([, mark]) => mark.every((byte, at) => bytes[at] === byte))?.[0];
}

/**
 * Decodes a text file that a person wrote: UTF-8, or UTF-16 with a byte order mark. Drops the mark, and ends every line with LF.
 * @param name name of the file, for errors
 * @throws {SynodError} `invalid-argument` for any other encoding, because replacing bytes could make different names equal
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const encoding = markedEncoding(bytes) ?? 'utf-8';
  const refusal = (problem: string): SynodError =>
    new SynodError('invalid-argument', `${name} ${problem}; save it with the encoding UTF-8`);
  if (encoding.startsWith('utf-32')) throw refusal('is UTF-32');
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    const [before = ''] = new TextDecoder(encoding).decode(bytes).split('\ufffd', 1);
    throw refusal(`is not valid ${encoding.toUpperCase()} in line ${before.split(/\r\n?|\n/).length}`);
  }
  if (text.includes('\0')) throw refusal('has NUL bytes, as UTF-16 without a byte order mark does');
  return text.replace(/\r\n?/g, '\n');
}
