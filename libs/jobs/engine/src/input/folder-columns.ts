// Folders such as `year=2026/`, by which Hive, Spark, pyarrow and DuckDB partition a table.
import type { ReadingOptions } from '../api/job';
import { type Bound, compareFolder, isBound, storedBound } from './folder-bounds';

export type FolderColumn = readonly [name: string, value: string | null];
type Range = { readonly min?: Bound; readonly max?: Bound };
type Condition = Bound | null | readonly (Bound | null)[] | Range;
export type FolderFilter = Readonly<Record<string, Condition>>;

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

export function isFilter(where: unknown): boolean {
  const isObject = (it: unknown): it is object => Object.prototype.toString.call(it) === '[object Object]';
  const isCondition = (it: unknown): boolean =>
    isObject(it) && !isBound(it)
      ? Object.entries(it).every(([end, bound]) => (end === 'min' || end === 'max') && isBound(bound))
      : [it].flat().every((value) => value === null || isBound(value));
  return isObject(where) && Object.values(where).every(isCondition);
}

/** Returns the form of a filter that the settings hold. */
export function storedFilter(where: FolderFilter): FolderFilter {
  const stored = (part: unknown): unknown => {
    if (isBound(part)) return storedBound(part);
    return Array.isArray(part) ? part.map(stored) : part && each(part);
  };
  const each = (parts: object): FolderFilter =>
    Object.fromEntries(Object.entries(parts).map(([name, part]) => [name, stored(part) as Condition]));
  return each(where);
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

function meets(column: string, value: string | null, condition: Condition): boolean {
  if (Array.isArray(condition)) return condition.some((choice: Condition) => meets(column, value, choice));
  if (value === null || condition === null) return value === condition;
  const order = (bound: Bound): number => compareFolder(column, value, bound);
  if (isBound(condition)) return order(condition) === 0;
  const { min, max } = condition as Range;
  return (min === undefined || order(min) >= 0) && (max === undefined || order(max) <= 0);
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // Someone named the folder `share=50%` without an escape.
  }
}
