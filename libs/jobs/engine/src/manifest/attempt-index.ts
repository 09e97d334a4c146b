// An attempt tells the master what only the attempt knows about its results, in a file of the staging folder.
//
//   <attempt>          the results; with partitions, a file without rows if the attempt has none
//   <attempt>.0, …     the rows of each partition
//   <attempt>.index    the partitions in that order, and the columns that a query has announced or the values have shown
import { type FileSystem, readWhole } from '@synod/files';
import { FORMATS, SynodError } from '@synod/runtime';
import type { Column } from '../settings/table';
import { type Found, isFound } from './found-columns';
import { areColumns, MANIFEST_BYTES_MAX, parseObject } from './output-manifest';
import { isPartitionPath } from './part-names';

export const INDEX_SUFFIX = '.index';

export interface AttemptIndex {
  /** Folders of each partition, such as `year=2026/shop=a/`. */
  readonly partitions?: readonly string[] | undefined;
  readonly columns?: readonly Column[] | undefined;
  readonly found?: Found | undefined;
}

/** Returns what follows the attempt's name in the name of a partition's file. */
export function partitionSuffix(index: number): string {
  return `.${index}`;
}

export function encodeIndex(index: AttemptIndex): Buffer {
  return Buffer.from(JSON.stringify({ synodAttempt: FORMATS.attemptIndex, ...index }));
}

/**
 * Returns the index of an attempt, or undefined if it has written none. The process that wrote it runs user code, so every path is checked.
 * @param attempt path of the attempt's file
 */
export async function readIndex(fileSystem: FileSystem, attempt: string): Promise<AttemptIndex | undefined> {
  const file = attempt + INDEX_SUFFIX;
  const info = await fileSystem.stat(file);
  if (info === undefined) return undefined;
  const fits = info.kind === 'file' && info.size <= MANIFEST_BYTES_MAX;
  const { synodAttempt, partitions, columns, found } = parseObject(
    fits ? (await readWhole(fileSystem, file, info.stamp)).toString() : '',
  );
  const hasPartitions = partitions === undefined || (Array.isArray(partitions) && partitions.every(isPartitionPath));
  if (
    synodAttempt === FORMATS.attemptIndex &&
    hasPartitions &&
    areColumns(columns) &&
    (found === undefined || isFound(found))
  )
    return { partitions, columns, found };
  throw new SynodError('failed-precondition', `${file} is damaged; run the job again`);
}
