import { utf8MarkSize } from '@synod/runtime';
import { namedFormat, TABLE_OPTIONS } from '../settings/reading';
import { badInput } from '../attempt/failure';
import { Document } from './block';
import { detectTable } from './detect-table';
import type { PlacedReading } from './file-reading';
import { type JsonShape, jsonShape } from './json-values';
import type { Head } from './table-sample';

const NEWLINE = 0x0a;
const RETURN = 0x0d;
/** First line of `synod collection export`. */
const EXPORT_HEADING = /^\{"\$collection":\{"format":\d+,[^\r\n]*\}\}\r?\n/;

/** Arrangement of the records in a text. The planner and every task derive the same layout from the first bytes. */
export interface Layout {
  readonly document: Document;
  /** Offset of the first record, after the byte order mark and the header. */
  readonly start: number;
  /** Size of the first line of an export, which lies before `start`. */
  readonly headingBytes?: number;
  readonly shape: JsonShape;
  /** True if lines end with CR alone. In a text that has an LF, a CR alone is part of its line, as in the log of a progress bar. */
  readonly returns: boolean;
}

/** Returns the layout of a text, or undefined if the head is too short to tell. */
export function layoutOf(rawName: Buffer, head: Head, reading: PlacedReading): Layout | undefined {
  const { name, bytes } = head;
  const format = namedFormat(name, reading);
  const start = utf8MarkSize(bytes);
  if (format === 'parquet') throw badInput(`${name} is not a Parquet file`);
  if (format === 'csv' || format === 'tsv') {
    // Old data: the journal has a comma for every job from the SDK of 0.2.0. It holds for the job's CSV files only.
    const { delimiter, ...detected } = reading;
    const options = format === 'tsv' && delimiter === ',' ? detected : reading;
    const found = detectTable(head, start, format === 'tsv' ? '\t' : ',', options);
    return (
      found && {
        document: new Document(rawName, 'csv', found.table, undefined, reading.own),
        start: found.start,
        shape: 'lines',
        returns: false,
      }
    );
  }
  const option = TABLE_OPTIONS.find(
    (it) => reading[it] !== undefined && (it !== 'optionalColumns' || format === 'text'),
  );
  if (option !== undefined)
    throw badInput(`input.${option} is for tables, but ${name} is read as ${format}; set input.format`);
  const json = format === 'text' ? '' : bytes.toString('latin1', start);
  const headingBytes = EXPORT_HEADING.exec(json)?.[0].length ?? 0;
  const shape = format === 'text' || headingBytes > 0 ? 'lines' : jsonShape(json, format);
  const returns =
    shape === 'lines' && !bytes.includes(NEWLINE) && bytes.subarray(0, head.complete ? undefined : -1).includes(RETURN);
  const records = format === 'text' ? 'text' : shape === 'lines' ? 'jsonl' : 'json';
  const constants = new Map([
    ...(reading.optionalColumns ?? []).map((it) => [it, null] as const),
    ...(reading.folders ?? []),
  ]);
  const document = new Document(rawName, records, undefined, [...constants], reading.own);
  return { document, start: start + headingBytes, headingBytes, shape, returns };
}

/** Replaces each CR with LF, in place. */
export function returnsToNewlines<Bytes extends Uint8Array>(bytes: Bytes): Bytes {
  for (let at = 0; at < bytes.length; at++) if (bytes[at] === RETURN) bytes[at] = NEWLINE;
  return bytes;
}
