// The planner's view of an input file: whether it can be read, and where tasks may start.
import { LINE_SEPARATORS, RecordTooLongError } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { certainRowEnd, CsvScanner } from '../input/csv';
import type { Layout } from '../input/layout';
import { OpenedFile } from '../input/opened-file';
import { ParquetFile } from '../input/parquet/file';
import { namedFormat, type Reading } from '../settings/reading';
import { AttemptError, PATH_ERRORS } from '../attempt/failure';
import { fileReading } from '../input/file-reading';
import type { InputFile, InputFiles } from './glob-walk';

/** Size of the window in which the planner looks for a row, and the smallest part of a scan that is worth this extra read. */
const SHORTCUT = { windowBytes: 64 * 1024, gainBytesMin: 256 * 1024 } as const;

/**
 * Reports whether a file may have to be scanned before it can be split. In CSV without a closing quote near the cut, only a scan from the
 * start can tell which newlines are inside quotes.
 */
export function needsScan({ document, size }: InputFile, reading: Reading, splitBytes: number): boolean {
  return size > splitBytes && ['csv', 'tsv'].includes(namedFormat(document.toString(), reading));
}

/**
 * Checks that a file can be read, and returns the offsets at which its splits start, beginning with 0.
 * @throws {SynodError} `invalid-argument` if the file is ambiguous, damaged or of a format that is not read
 */
export async function splitStarts(
  input: InputFiles,
  file: InputFile,
  reading: Reading,
  splitBytes: number,
  signal: AbortSignal,
): Promise<number[]> {
  const even = Array.from({ length: Math.ceil(file.size / splitBytes) }, (_, index) => index * splitBytes);
  try {
    return await withFile(input, file, reading, async (opened) => {
      const layout = await opened.inspect();
      if (layout === 'parquet') {
        const { groups } = await ParquetFile.open(opened.source, file.document, opened.reading);
        const starts = [0];
        for (const { start } of groups.slice(1)) if (start >= starts.at(-1)! + splitBytes) starts.push(start);
        return starts;
      }
      if (even.length === 1 || !opened.isDivisible(layout)) return [0];
      return layout.document.table === undefined ? even : rowStarts(opened, layout, splitBytes, signal);
    });
  } catch (error) {
    // Perhaps only the workers may read the file. They can start anywhere in it, except in a table.
    const { code = '' } = error as NodeJS.ErrnoException;
    if (PATH_ERRORS.includes(code)) return needsScan(file, reading, splitBytes) ? [0] : even;
    throw error;
  }
}

/** Returns the average size of a row in a Parquet file, and the share of the file that a job reads; undefined for any other file. */
export function parquetSizes(
  input: InputFiles,
  file: InputFile,
  reading: Reading,
): Promise<{ rowBytes: number; readShare: number } | undefined> {
  return withFile(input, file, reading, async (opened) => {
    if ((await opened.inspect()) !== 'parquet') return undefined;
    const { groups } = await ParquetFile.open(opened.source, file.document, opened.reading);
    const last = groups.at(-1);
    const readBytes = groups.reduce((sum, { wantedBytes }) => sum + wantedBytes, 0);
    return last && { rowBytes: file.size / (last.firstRow + last.rows), readShare: readBytes / file.size };
  });
}

/** Returns the first text of a file in which no task can start in the middle, or undefined for any other file. */
export function startOfIndivisible(input: InputFiles, file: InputFile, reading: Reading): Promise<Buffer | undefined> {
  return withFile(input, file, reading, async (opened) => {
    const layout = await opened.inspect();
    return layout === 'parquet' || opened.isDivisible(layout) ? undefined : opened.firstText();
  });
}

async function withFile<T>(
  input: InputFiles,
  file: InputFile,
  reading: Reading,
  use: (opened: OpenedFile) => Promise<T>,
): Promise<T> {
  const placed = await fileReading(input.manifests, Buffer.concat([input.folder, file.document]), reading);
  const opened = new OpenedFile(await input.open(file), file.document, placed);
  try {
    return await use(opened);
  } catch (error) {
    if (error instanceof RecordTooLongError)
      throw new SynodError('invalid-argument', `cannot read ${opened.name}: ${error.message}`);
    throw error instanceof AttemptError ? new SynodError('invalid-argument', error.message) : error;
  } finally {
    await opened.close();
  }
}

/** Returns offsets of rows that are at least `splitBytes` apart. */
async function rowStarts(file: OpenedFile, layout: Layout, splitBytes: number, signal: AbortSignal): Promise<number[]> {
  const { size } = file.source;
  const { dialect } = layout.document.table!;
  const starts = [0];
  const due = (): number => starts.at(-1)! + splitBytes;
  /** Offset of the last row that is known. */
  let known = layout.start;
  /** Returns the offset of a row shortly before the next split, if the bytes there show one. */
  const shortcut = async (): Promise<number | undefined> => {
    const from = due() - SHORTCUT.windowBytes;
    if (from < known + SHORTCUT.gainBytesMin) return undefined;
    const end = certainRowEnd(await file.source.slice(from, due()), dialect);
    return end && from + end;
  };
  for (let start = await shortcut(); known < size && due() < size;) {
    const range = { start: start ?? known, end: size };
    start = undefined;
    for await (const { offset, bytes } of file.chunks(layout, range, LINE_SEPARATORS)) {
      signal.throwIfAborted();
      // Local reads are synchronous, and the master must keep answering.
      if (offset === range.start || offset % 2 ** 23 < bytes.length) await new Promise(setImmediate);
      known = offset + bytes.length;
      if (known <= due()) continue;
      const scanner = new CsvScanner(Buffer.from(bytes), dialect);
      for (let at = 0; at < bytes.length; at = scanner.nextRow(scanner.rowEnd(at))) {
        if (offset + at >= due()) starts.push(offset + at);
      }
      if (due() >= size || (start = await shortcut()) !== undefined) break;
    }
  }
  return starts;
}
