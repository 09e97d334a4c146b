import { type InputFiles, type JobSettings, parquetSizes, splitStarts, totalBytes } from '@synod/engine';
import { isS3 } from '@synod/files';
import { planSplits } from '@synod/mapreduce';
import type { JobSpec, SizedSplit } from '../job';
import { evenShare, splitBytesFor } from './sizes';

/** Number of small files whose start is checked before the job runs. A task checks the others when it opens them. */
export const CHECKED_FILES_MAX = 256;
/** Number of files that are read at once. Each read of object storage is a request. */
const READS_AT_ONCE = 16;

/**
 * Usual task of a job that folds whole columns, which is about a second of work. To start an executor and compile its code costs as
 * much as ten million rows. The limit in bytes applies to wide rows.
 */
const COLUMN_TASK = { rows: 2 ** 24, bytesMax: 256 * 2 ** 20 } as const;

/**
 * Returns the size of the splits of some files. Local Parquet gets larger splits if the job skips columns, folds whole columns, or reads no rows.
 * A task over S3 waits for the server, so more tasks always help there.
 */
export async function fileSplitBytes(
  job: JobSpec,
  input: InputFiles,
  settings: JobSettings,
  slots: number,
): Promise<number> {
  const inputBytes = totalBytes(input);
  const usual = splitBytesFor(job, inputBytes, slots);
  const folds = settings.foldsColumns === true;
  const columns = settings.columns ?? settings.tableColumns;
  const passes = settings.passesParquet === true;
  if (job.splitBytes !== undefined || isS3(input.folder) || inputBytes === 0) return usual;
  if (!folds && !passes && columns === undefined) return usual;
  const largest = input.files.reduce((a, b) => (b.size > a.size ? b : a));
  // `splitFiles` or a task reports a file that cannot be read.
  const sizes = await parquetSizes(input, largest, { ...settings, ...(columns && { columns }) }).catch(() => undefined);
  if (sizes === undefined) return usual;
  if (passes) return inputBytes;
  if (!folds) return splitBytesFor(job, inputBytes, slots, sizes.readShare);
  return Math.max(usual, evenShare(inputBytes, Math.min(COLUMN_TASK.bytesMax, COLUMN_TASK.rows * sizes.rowBytes)));
}

/** Divides files into splits of about `splitBytes`. Large files are cut, and small files share a split. */
export async function splitFiles(
  input: InputFiles,
  settings: JobSettings,
  splitBytes: number,
  signal: AbortSignal,
): Promise<SizedSplit[]> {
  const pieces: { document: string; stamp: string; start: number; end: number }[] = [];
  const files = input.files.filter(({ size }) => size > 0);
  const stride = Math.ceil(files.length / CHECKED_FILES_MAX);
  for (let first = 0; first < files.length; first += READS_AT_ONCE) {
    signal.throwIfAborted();
    const batch = files.slice(first, first + READS_AT_ONCE);
    const cuts = await Promise.all(
      batch.map(async (file, at) =>
        file.size > splitBytes || (first + at) % stride === 0
          ? splitStarts(input, file, settings, splitBytes, signal)
          : [0],
      ),
    );
    for (const [at, { document, stamp, size }] of batch.entries()) {
      const starts = cuts[at]!;
      for (const [index, start] of starts.entries())
        pieces.push({ document: document.toString('base64'), stamp, start, end: starts[index + 1] ?? size });
    }
  }
  // A piece must stay whole, so a piece that is too large counts as exactly one split.
  const sizes = pieces.map(({ start, end }) => Math.min(end - start, splitBytes));
  return planSplits(sizes, splitBytes).map((group) => {
    const ranges = group.flatMap(({ document: piece }) => pieces[piece] ?? []);
    const bytes = ranges.reduce((sum, { start, end }) => sum + end - start, 0);
    return { split: { files: { folder: input.folder.toString('base64'), ranges } }, bytes };
  });
}
