import { readableRecord } from '@synod/records';
import { markedEncoding } from '@synod/runtime';
import type { Reading } from '../settings/reading';
import { type Block, Document } from './block';
import { refuseWideText, transcoderFor } from './encodings';
import { JsonFlattener } from './json-values';
import { layoutOf, returnsToNewlines } from './layout';

/** Returns the records of a value in the store. With a format, the value is read as a file with that content would be. */
export function valueBlock(key: Buffer, value: Buffer, reading: Reading): Block {
  const record = readableRecord(key, value);
  if (record !== undefined) {
    const document = new Document(Buffer.from(record.key), 'value');
    document.isTagged = true;
    return { document, offset: 0, bytes: Buffer.from(record.json) };
  }
  const { format } = reading;
  // Most values are small, and need no detection.
  if (format === 'auto')
    return {
      document: new Document(key, 'value'),
      offset: 0,
      bytes: reading.encoding === undefined ? value : asUtf8(key, value, reading),
    };
  if (
    format === 'text' &&
    reading.encoding === undefined &&
    markedEncoding(value) === undefined &&
    !endsLinesWithReturn(value)
  ) {
    return { document: new Document(key, 'text'), offset: 0, bytes: value };
  }
  const name = key.toString();
  const text = asUtf8(key, value, reading);
  refuseWideText(name, text, reading);
  const { document, start, shape, returns } = layoutOf(key, { name, bytes: text, complete: true }, reading)!;
  let bytes = text.subarray(start);
  if (returns) bytes = returnsToNewlines(Buffer.from(bytes));
  if (shape !== 'lines') {
    const json = new JsonFlattener(name, shape, start);
    bytes = json.convert(bytes);
    json.end();
  }
  return { document, offset: start, bytes };
}

function endsLinesWithReturn(value: Buffer): boolean {
  return value.at(-1) !== 0x0a && value.includes(0x0d);
}

function asUtf8(key: Buffer, value: Buffer, reading: Reading): Buffer {
  const convert = transcoderFor(key.toString(), value, reading);
  return convert === undefined ? value : Buffer.concat([convert(value), convert()]);
}
