import { SynodError } from '../errors';

/** Encodings that have a byte order mark, with its size. */
const MARK_BYTES = { 'utf-8': 3, 'utf-16le': 2, 'utf-16be': 2 } as const;
type MarkedEncoding = keyof typeof MARK_BYTES;
const MARKED_ENCODINGS = Object.keys(MARK_BYTES) as MarkedEncoding[];

/** Returns the encoding that the byte order mark at the start of a text names, or undefined if there is no mark. */
export function markedEncoding(bytes: Uint8Array): MarkedEncoding | undefined {
  return MARKED_ENCODINGS.find((encoding) => hasMark(bytes, encoding));
}

function hasMark(bytes: Uint8Array, encoding: MarkedEncoding): boolean {
  // No mark begins with a lower byte, and a job may ask for each of millions of values.
  if ((bytes[0] ?? 0) < 0xef) return false;
  return new TextDecoder(encoding, { ignoreBOM: true }).decode(bytes.subarray(0, MARK_BYTES[encoding])) === '\ufeff';
}

/** Returns the size of the byte order mark at the start of UTF-8, for a reader that works on the bytes. It is 0 without a mark. */
export function utf8MarkSize(bytes: Uint8Array): number {
  return hasMark(bytes, 'utf-8') ? MARK_BYTES['utf-8'] : 0;
}

/**
 * Returns a function that converts the pieces of a text into UTF-8 without a byte order mark. A call without a piece ends the text.
 * @param refusal returns the error for invalid bytes after an offset; without it, they become U+FFFD
 */
export function transcoder(encoding: string, refusal?: (offset: number) => Error): (piece?: Uint8Array) => Buffer {
  const decoder = new TextDecoder(encoding, { fatal: refusal !== undefined });
  let offset = 0;
  return (piece) => {
    try {
      const text = decoder.decode(piece, { stream: piece !== undefined });
      offset += piece?.length ?? 0;
      return Buffer.from(text);
    } catch (error) {
      throw refusal?.(offset) ?? error;
    }
  };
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
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    const [before = ''] = new TextDecoder(encoding).decode(bytes).split('\ufffd', 1);
    throw refusal(`is not valid ${encoding.toUpperCase()} in line ${before.split(/\r\n?|\n/).length}`);
  }
  if (text.includes('\0')) throw refusal('has NUL bytes, as UTF-32 and UTF-16 without a byte order mark do');
  return text.replace(/\r\n?/g, '\n');
}
