// Decides which staged file becomes which part of an output. Every master gets the same answer from the same attempts.
import { createHash } from 'node:crypto';
import { type FileSystem, inParallel } from '@synod/files';
import { type AttemptId, type JobId, partName } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { type AttemptIndex, INDEX_SUFFIX, partitionSuffix, readIndex } from '../manifest/attempt-index';
import { findsTypes, foundColumns } from '../manifest/found-columns';
import { encodeManifest, MANIFEST_BYTES_MAX, type OutputManifest } from '../manifest/output-manifest';
import { PARTITION_FILES_MAX, PARTITIONS_MAX, tooManyPartitions } from '../manifest/part-names';
import type { OutputSettings } from './output';

const READS_AT_ONCE = 8;

export interface PlannedPart {
  /** Name of the file in the staging folder. */
  readonly staged: string;
  /** Path of the part in the output folder. */
  readonly name: string;
}

export interface PartPlan {
  readonly parts: readonly PlannedPart[];
  /** Absent for pairs and lines. */
  readonly description: Pick<OutputManifest, 'table' | 'queryColumns'> | undefined;
}

/**
 * @param attempts the successful attempt of each task, in order
 * @param tag result of `partTagOf`, if the names must differ from those of other jobs
 * @throws {SynodError} `failed-precondition` for too many partitions or files
 */
export async function planParts(
  fileSystem: FileSystem,
  staging: string,
  attempts: readonly AttemptId[],
  settings: OutputSettings,
  tag = '',
): Promise<PartPlan> {
  const hasPartitions = settings.outputTable?.partitionBy !== undefined;
  // A query announces the same columns to all attempts.
  const needsAll = hasPartitions || findsTypes(settings.outputFormat, settings.outputTable);
  const indexes = await inParallel(needsAll ? attempts : attempts.slice(0, 1), READS_AT_ONCE, async (attempt) => {
    const index = await readIndex(fileSystem, `${staging}/${attempt}`);
    if (index !== undefined || !hasPartitions) return index ?? {};
    throw new SynodError(
      'failed-precondition',
      `${staging}/${attempt}${INDEX_SUFFIX} is missing; masters and workers must see the same files`,
    );
  });
  const files = hasPartitions ? partitionFiles(attempts, indexes) : attempts.map((staged) => ({ staged, folder: '' }));
  // The numbers run through all partitions, so no part overwrites another where a file system ignores the case of names.
  const parts = files.map(({ staged, folder }, at) => ({ staged, name: folder + partFileName(at, settings, tag) }));
  return { parts, description: descriptionOf(settings, indexes) };
}

/** Returns the name of a part, such as `part-00007.jsonl.gz`. Plain text has no extension. */
export function partFileName(index: number, { outputFormat, outputGzip }: OutputSettings, tag = ''): string {
  return `${partName(index)}${tag}${outputFormat === 'text' ? '' : `.${outputFormat}`}${outputGzip ? '.gz' : ''}`;
}

/** Returns the text by which the parts of a job differ from those of any other job. */
export function partTagOf(job: JobId): string {
  return `.${createHash('sha256').update(job).digest('hex').slice(0, 12)}`;
}

export function hasPartTag(name: string): boolean {
  return /(^|\/)part-\d+\.[0-9a-f]{12}(\.\w+)*$/.test(name);
}

/** Returns the bytes of the manifest. */
export function manifestFor(job: JobId, plan: PartPlan, sizeOf: (part: PlannedPart) => number): Buffer {
  const parts = plan.parts.map((part) => ({ name: part.name, size: sizeOf(part) }));
  const bytes = encodeManifest({ job, parts, ...plan.description });
  if (bytes.length <= MANIFEST_BYTES_MAX) return bytes;
  throw new SynodError('failed-precondition', 'the output has too many files for its manifest; use fewer tasks');
}

function partitionFiles(
  attempts: readonly AttemptId[],
  indexes: readonly AttemptIndex[],
): { staged: string; folder: string }[] {
  const files = attempts.flatMap((attempt, task) =>
    (indexes[task]!.partitions ?? []).map((folder, at) => ({ staged: attempt + partitionSuffix(at), folder })),
  );
  // An empty result keeps its header, in one file outside any partition.
  if (files.length === 0) return attempts.slice(0, 1).map((staged) => ({ staged, folder: '' }));
  const byFolder = Map.groupBy(files, ({ folder }) => folder);
  if (byFolder.size > PARTITIONS_MAX) throw new SynodError('failed-precondition', tooManyPartitions());
  if (files.length > PARTITION_FILES_MAX)
    throw new SynodError(
      'failed-precondition',
      `the output would have ${files.length} files, more than ${PARTITION_FILES_MAX}, because each task writes one for each partition; group the rows by the columns of partitionBy first, or use fewer tasks`,
    );
  return [...byFolder.keys()].sort().flatMap((folder) => byFolder.get(folder)!);
}

function descriptionOf(
  { outputFormat: format, outputTable }: OutputSettings,
  indexes: readonly AttemptIndex[],
): PartPlan['description'] {
  const announced = indexes[0]?.columns;
  if (outputTable === undefined || format === 'text') return announced && { queryColumns: announced };
  const { columns = announced, delimiter = ',', escapeFormulas = true, copiedCells } = outputTable;
  const found = foundColumns(indexes.flatMap((index) => index.found ?? []));
  return {
    table: {
      format,
      ...(format === 'csv' && { delimiter, escapeFormulas }),
      ...(columns && { columns }),
      ...(found.length > 0 && { foundColumns: found }),
      ...(copiedCells && { copiedCells }),
    },
  };
}
