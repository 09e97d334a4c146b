import { CsvScanner, fileFormat, type JobSettings, type InputFile, type InputFiles } from '@synod/engine';
import type { Source } from '@synod/files';
import { planSplits } from '@synod/mapreduce';
import type { SizedSplit } from '../job';

const BYTE_ORDER_MARK = Buffer.from('\uFEFF');

/**
 * Reports whether a file must be scanned before it can be split. In CSV, only a scan from the start can tell which newlines are inside
 * quotes.
 */
export function needsScan({ document, size }: InputFile, settings: JobSettings, splitBytes: number): boolean {
  const { format, gzip } = fileFormat(document.toString(), settings);
  return format === 'csv' && !gzip && size > splitBytes;
}

/** Divides files into splits of about `splitBytes`. Large files are cut, and small files share a split. */
export async function splitFiles(
  input: InputFiles,
  settings: JobSettings,
  splitBytes: number,
  signal: AbortSignal,
): Promise<SizedSplit[]> {
  const pieces: { document: string; stamp: string; start: number; end: number }[] = [];
  for (const file of input.files) {
    const starts = needsScan(file, settings, splitBytes)
      ? await rowStarts(await input.open(file), settings.delimiter, splitBytes, signal)
      : evenStarts(file, settings, splitBytes);
    const document = file.document.toString('base64');
    for (const [index, start] of starts.entries())
      pieces.push({ document, stamp: file.stamp, start, end: starts[index + 1] ?? file.size });
  }
  // A piece must stay whole, so a piece that is too large counts as exactly one split.
  const sizes = pieces.map(({ start, end }) => Math.min(end - start, splitBytes));
  return planSplits(sizes, splitBytes).map((group) => {
    const ranges = group.flatMap(({ document: piece }) => pieces[piece] ?? []);
    const bytes = ranges.reduce((sum, { start, end }) => sum + end - start, 0);
    return { split: { files: { folder: input.folder.toString('base64'), ranges } }, bytes };
  });
}

function evenStarts({ document, size }: InputFile, settings: JobSettings, splitBytes: number): number[] {
  if (fileFormat(document.toString(), settings).gzip) return [0];
  return Array.from({ length: Math.ceil(size / splitBytes) }, (_, index) => index * splitBytes);
}

/** Returns offsets of CSV rows that are at least `splitBytes` apart, beginning with 0. Closes the source. */
async function rowStarts(
  source: Source,
  delimiter: string,
  splitBytes: number,
  signal: AbortSignal,
): Promise<number[]> {
  const scanner = new CsvScanner(delimiter);
  const starts = [0];
  let offset = 0;
  let due = splitBytes;
  const buffer = Buffer.allocUnsafe(2 ** 20);
  try {
    while (due < source.size) {
      const block = buffer.subarray(0, await source.read(offset, buffer, source.size));
      if (block.length === 0) break;
      signal.throwIfAborted();
      const marked = offset === 0 && BYTE_ORDER_MARK.equals(block.subarray(0, BYTE_ORDER_MARK.length));
      for (
        let end = scanner.rowEnd(block, marked ? BYTE_ORDER_MARK.length : 0);
        end >= 0;
        end = scanner.rowEnd(block, end)
      ) {
        if (offset + end < due) continue;
        starts.push(offset + end);
        due = offset + end + splitBytes;
      }
      offset += block.length;
    }
  } finally {
    source.close();
  }
  return starts;
}
