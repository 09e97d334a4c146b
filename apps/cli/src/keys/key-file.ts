import { isUtf8 } from 'node:buffer';
import { markedEncoding, SynodError, transcoder } from '@synod/runtime';
import { type Encoding, type KeyLine, parseKeyLine } from './key-line';

/** Longest line. JSON may take six bytes for each byte of the largest value. */
const LINE_BYTES_MAX = 8 << 20;
const [LF, CR] = [0x0a, 0x0d];

/**
 * Yields the keys of a JSON Lines file in UTF-8, or in UTF-16 with a byte order mark. Skips blank lines.
 * @throws {SynodError} `invalid-argument` with the number of a wrong line; after the last line if the whole file may be base64
 */
export async function* readKeyFile(chunks: AsyncIterable<Buffer>, encoding?: Encoding): AsyncGenerator<KeyLine> {
  let isAmbiguous: boolean | undefined;
  for await (const line of parseLines(chunks, (text) => parseKeyLine(text, encoding))) {
    isAmbiguous = line.isAmbiguous && isAmbiguous !== false;
    yield line;
  }
  if (isAmbiguous === true)
    throw invalid(
      'all keys and values look like base64, as "kv scan --json" prints them; pass --encoding base64 or --encoding utf8',
    );
}

/** Yields the result of `parse` for each line that is not blank. Adds the number of the line to its errors. */
async function* parseLines<T>(chunks: AsyncIterable<Buffer>, parse: (text: string) => T): AsyncGenerator<T> {
  let number = 1;
  try {
    for await (const bytes of linesOf(asUtf8(chunks))) {
      if (!isUtf8(bytes) || bytes.includes(0))
        throw invalid('this is not UTF-8 text; save the file as UTF-8, uncompressed');
      const text = bytes.toString().trim();
      if (text !== '') yield parse(text);
      number++;
    }
  } catch (error) {
    throw error instanceof SynodError ? invalid(`line ${number}: ${error.message}`) : error;
  }
}

/** Converts UTF-16, which Windows PowerShell writes for `>`. */
async function* asUtf8(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let convert: ((chunk?: Buffer) => Buffer) | undefined;
  for await (const chunk of chunks) yield (convert ??= converterFor(chunk))(chunk);
  if (convert !== undefined) yield convert();
}

/** Returns a function that converts each chunk of a file, and without an argument its end. */
function converterFor(start: Buffer): (chunk?: Buffer) => Buffer {
  const encoding = markedEncoding(start);
  // The check of each line can name the one that is not UTF-8.
  if (encoding === undefined || encoding === 'utf-8') return (chunk) => chunk ?? Buffer.alloc(0);
  return transcoder(encoding, () => invalid('the file begins as UTF-16, but this line or a later one is not'));
}

/** Splits at LF, CR and CRLF. A JSON string contains neither character. */
async function* linesOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let parts: Buffer[] = [];
  let [partBytes, previous] = [0, 0];
  for await (const chunk of chunks) {
    let start = 0;
    for (let at = 0; at < chunk.length; previous = chunk[at++] as number) {
      if (chunk[at] !== LF && chunk[at] !== CR) continue;
      if (chunk[at] === CR || previous !== CR) yield Buffer.concat([...parts, chunk.subarray(start, at)]);
      [parts, partBytes, start] = [[], 0, at + 1];
    }
    parts.push(chunk.subarray(start));
    partBytes += chunk.length - start;
    if (partBytes > LINE_BYTES_MAX)
      throw invalid(`the line has more than ${LINE_BYTES_MAX} bytes; write one object on each line`);
  }
  yield Buffer.concat(parts);
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
