import { isUtf8 } from 'node:buffer';
import type { JobSettings } from '../settings/settings';
import { badInput } from '../tasks/failure';
import { type Block, withoutFirstBytes } from './block';
import { csvFields, CsvScanner } from './csv';

/** Returns the size of the UTF-8 byte order mark at the start of a document: 3 or 0. */
export function byteOrderMarkSize(bytes: Uint8Array): number {
  return bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 3 : 0;
}

/** Removes the byte order mark and the CSV header from a document's first block. Stores the column names in the document. */
export function takePreamble(first: Block, settings: JobSettings): Block {
  const { document, bytes } = first;
  if (document.format === 'value') return first;
  const start = byteOrderMarkSize(bytes);
  if (document.format !== 'csv') return start === 0 ? first : withoutFirstBytes(first, start);
  const rowEnd = new CsvScanner(settings.delimiter).rowEnd(bytes, start);
  const end = rowEnd < 0 ? bytes.length : rowEnd;
  try {
    document.columns = columnNames(bytes.subarray(start, end), settings);
  } catch (error) {
    throw badInput(`the header row of ${document.name} is invalid: ${(error as Error).message}`);
  }
  return withoutFirstBytes(first, end);
}

function columnNames(header: Buffer, { delimiter, invalidUtf8 }: JobSettings): string[] {
  if (invalidUtf8 === 'fail' && !isUtf8(header)) throw new SyntaxError('the text is not UTF-8');
  const names = csvFields(header.toString().replace(/\r?\n$/, ''), delimiter);
  // Spreadsheets often export several unnamed columns.
  const repeated = names.toSorted().find((name, at, sorted) => name !== '' && name === sorted[at + 1]);
  if (repeated !== undefined) throw new SyntaxError(`the column ${JSON.stringify(repeated)} occurs twice`);
  return names;
}
