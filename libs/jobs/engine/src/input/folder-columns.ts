// Folders such as `year=2026/`, by which Hive, Spark, pyarrow and DuckDB partition a table.
import type { FolderCondition, ReadingOptions } from '../api/job';

export type FolderColumn = readonly [name: string, value: string | null];
export type FolderFilter = NonNullable<ReadingOptions['where']>;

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

/** Reports whether no folder of a path contradicts a filter. */
export function passes(path: string, where: FolderFilter): boolean {
  return folderColumns(path).every(([name, value]) => !Object.hasOwn(where, name) || meets(value, where[name]!));
}

/** Returns a column of a filter that no folder of a path gives. */
export function undecidedColumn(path: string, where: FolderFilter): string | undefined {
  return Object.keys(where).find((wanted) => !folderColumns(path).some(([name]) => name === wanted));
}

function meets(value: string | null, condition: FolderCondition): boolean {
  if (Array.isArray(condition)) return condition.some((choice: FolderCondition) => meets(value, choice));
  if (value === null || condition === null) return value === condition;
  // Against a number, `month=03` counts as 3.
  const like = (bound: string | number): string | number =>
    typeof bound === 'string' ? value : Number(value.trim() || NaN);
  if (typeof condition !== 'object') return like(condition) === condition;
  const { min, max } = condition as Extract<FolderCondition, { min?: unknown }>;
  return (min === undefined || like(min) >= min) && (max === undefined || like(max) <= max);
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // Someone named the folder `share=50%` without an escape.
  }
}
