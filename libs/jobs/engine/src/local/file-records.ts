// Reads one whole file outside a job, with the readers and the detection of a map task.
import { isUtf8 } from 'node:buffer';
import path from 'node:path';
import { localFiles, type Source } from '@synod/files';
import { LINE_SEPARATORS } from '@synod/mapreduce';
import type { InputFormat } from '../api/job';
import { badInput } from '../attempt/failure';
import type { ColumnType } from '../cells/column-types';
import { invalidText } from '../input/encodings';
import { fileReading, type PlacedReading, recordedTypes } from '../input/file-reading';
import type { Layout } from '../input/layout';
import { OpenedFile } from '../input/opened-file';
import { ParquetFile } from '../input/parquet/file';
import type { FileReading } from '../input/projection';
import { Manifests } from '../manifest/manifests';
import { namedFormat } from '../settings/reading';
import { Records, RunawayQuote } from '../user/subjects';

export interface FileRecord {
  /** Position for a message, such as `line 7`. Counts from 1. */
  readonly place: string;
  /** Unparsed JSON, or the values of a row by column name. An empty cell of CSV without quotes is null. */
  readonly content: string | Record<string, unknown>;
  /** Part of the file that has been read, from 0 to 1. */
  readonly share: number;
}

/** File whose format is known. */
export interface FileRecords {
  /** Arrangement of the records. `json` is an array, or values over several lines. */
  readonly format: 'jsonl' | 'json' | 'csv' | 'parquet';
  readonly delimiter?: string | undefined;
  /** Types that the manifest of an output records for the columns of its CSV or JSON lines. */
  readonly types: Readonly<Record<string, ColumnType>>;
  /** Decisions of detection that a person should see. */
  readonly remarks: readonly string[];
  /** Yields the records from the first one on. May be called again. */
  read(): AsyncGenerator<FileRecord>;
}

/** Name of the file in messages. It has no extension, so only the first bytes decide on compression. */
const NAME = Buffer.from('the file');
const [NEWLINE, RETURN] = [0x0a, 0x0d];

/**
 * Detects the format of a file. Unlike a job, it also knows JSON and CSV by their content, because a pipe has no name.
 * @param source bytes of the file; they must stay readable after `close`
 * @param name local path of the file, by which the manifest of an output is found
 * @throws {AttemptError} if the file cannot be read without a guess
 */
export async function openRecords(source: Source, name: string, given: FileReading): Promise<FileRecords> {
  const placed = await fileReading(new Manifests(localFiles), Buffer.from(path.resolve(name)), {
    ...given,
    folderColumns: false,
  });
  const format =
    given.format === 'auto' ? (placed.own?.format ?? (await detectFormat(source, name, given))) : given.format;
  const reading: PlacedReading = { ...placed, format };
  const file = new OpenedFile(source, NAME, reading);
  const layout = await file.inspect().finally(() => file.close());
  if (layout === 'parquet') return { format: layout, types: {}, remarks: [], read: () => parquetRows(source, reading) };
  const { table } = layout.document;
  // An import needs the first line of an export.
  const start = layout.start - (layout.headingBytes ?? 0);
  return {
    format: table !== undefined ? 'csv' : layout.shape === 'lines' ? 'jsonl' : 'json',
    delimiter: table?.dialect.delimiter,
    types: recordedTypes(reading.own),
    remarks: table?.guesses.remarks ?? [],
    read: () => textRecords(new OpenedFile(source, NAME, reading), { ...layout, start }),
  };
}

async function detectFormat(source: Source, name: string, reading: FileReading): Promise<InputFormat> {
  const { format, encoding, invalidUtf8 } = reading;
  const file = new OpenedFile(source, NAME, { format, invalidUtf8, ...(encoding !== undefined && { encoding }) });
  try {
    if ((await file.inspect()) === 'parquet') return 'parquet';
    const head = (await file.firstText()).toString().trimStart();
    if (/^\{\s*["}]/.test(head)) return /^[^\r\n]*[\r\n]\s*"/.test(head) ? 'json' : 'jsonl';
    if (/^\[\s*[{\]]/.test(head)) return 'json';
    if (source.size === 0) return 'jsonl';
    const named = namedFormat(name, reading);
    if (named !== 'text') return named;
    return /^([[{]|$)/.test(head) ? 'jsonl' : 'csv';
  } finally {
    await file.close();
  }
}

async function* parquetRows(source: Source, reading: FileReading): AsyncGenerator<FileRecord> {
  const parquet = await ParquetFile.open(source, NAME, reading);
  const total = parquet.groups.reduce((sum, { rows }) => sum + rows, 0);
  for (const group of parquet.groups) {
    for await (const { offset, rows } of parquet.batches(group)) {
      for (let row = offset; row < offset + rows!.count; row++)
        yield { place: `row ${row + 1}`, content: rows!.at(row) as Record<string, unknown>, share: row / total };
    }
  }
}

async function* textRecords(file: OpenedFile, layout: Layout): AsyncGenerator<FileRecord> {
  const { document, shape, start } = layout;
  const { size } = file.source;
  const table = document.table?.withNulls(() => true);
  try {
    await file.inspect(size);
    let line = 1 + lineEnds(await file.firstText(), 0, start);
    let count = 0;
    for await (const chunk of file.chunks(layout, { start: 0, end: size }, LINE_SEPARATORS)) {
      const bytes = Buffer.from(chunk.bytes.buffer, chunk.bytes.byteOffset, chunk.bytes.length);
      const mayBeInvalid = file.reading.invalidUtf8 === 'fail' && !isUtf8(bytes);
      const records = new Records({ document, offset: chunk.offset, bytes, position: 0 });
      let counted = 0;
      const next = (): ReturnType<Records['next']> => {
        try {
          return records.next();
        } catch (error) {
          if (!(error instanceof RunawayQuote)) throw error;
          throw badInput(`line ${line + lineEnds(bytes, counted, error.start)}: the row ${error.problem}`);
        }
      };
      for (let span = next(); span !== undefined; span = next()) {
        line += lineEnds(bytes, counted, span.start);
        counted = span.start;
        count++;
        const place = shape === 'lines' ? `line ${line}` : `record ${count}`;
        if (mayBeInvalid && !isUtf8(bytes.subarray(span.start, span.end))) throw badInput(invalidText(place));
        const text = bytes.toString(undefined, span.start, span.end);
        let content: FileRecord['content'];
        try {
          // Trimming also removes the byte order marks of files that were joined.
          content = table?.parse(text, span) ?? text.trim();
        } catch (error) {
          throw badInput(`${place}: ${(error as Error).message}`);
        }
        if (content !== '') yield { place, content, share: file.position / size };
      }
      line += lineEnds(bytes, counted, bytes.length);
    }
  } finally {
    await file.close();
  }
}

/** Counts LF, CRLF and CR in a range. */
function lineEnds(bytes: Buffer, start: number, end: number): number {
  const range = bytes.subarray(start, end);
  let count = 0;
  for (let at = range.indexOf(NEWLINE); at >= 0; at = range.indexOf(NEWLINE, at + 1)) count++;
  for (let at = range.indexOf(RETURN); at >= 0; at = range.indexOf(RETURN, at + 1))
    if (bytes[start + at + 1] !== NEWLINE) count++;
  return count;
}
