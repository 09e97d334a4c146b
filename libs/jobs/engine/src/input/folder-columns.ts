// Folders such as `year=2026/`, by which Hive, Spark, pyarrow and DuckDB partition a table.
import type { ReadingOptions } from '../api/job';
import { type FolderFilter, meets } from '../settings/folder-filter';

export type FolderColumn = readonly [name: string, value: string | null];

export const NULL_VALUE = '__HIVE_DEFAULT_PARTITION__';

/** Returns the columns that the folders of a path give. The name after the last slash is no folder. */
export function folderColumns(path: string): FolderColumn[] {
  return path
    .split('/')
    .slice(0, -1)
    .flatMap((folder): FolderColumn[] => {
      const [, name, value = ''] = /^([^=]+)=([^=]*)$/.exec(folder) ?? [];
      return name === undefined ? [] : [[unescaped(name), value === NULL_VALUE ? null : unescaped(value)]];
    });
}

/** Returns the settings for reading the file at a path. */
export function withFolders<R extends Pick<ReadingOptions, 'folderColumns'>>(
  reading: R,
  path: Buffer,
): R & { folders: FolderColumn[] } {
  return { ...reading, folders: reading.folderColumns === false ? [] : folderColumns(path.toString()) };
}

/**
 * Reports whether no folder of a path contradicts a filter.
 * @throws {SynodError} `invalid-argument` if a folder cannot be compared with a day or a time of the filter
 */
export function passes(path: string, where: FolderFilter): boolean {
  return folderColumns(path).every(([name, value]) => !Object.hasOwn(where, name) || meets(name, value, where[name]!));
}

/** Returns a column of a filter that no folder of a path gives. */
export function undecidedColumn(path: string, where: FolderFilter): string | undefined {
  return Object.keys(where).find((wanted) => !folderColumns(path).some(([name]) => name === wanted));
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // Someone named the folder `share=50%` without an escape.
  }
}
