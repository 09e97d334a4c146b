// The option `where` of an input from files: a condition for each column that folders give.
import { type Bound, compareFolder, isBound, storedBound } from './folder-bounds';

type Range = { readonly min?: Bound; readonly max?: Bound };
type Condition = Bound | null | readonly (Bound | null)[] | Range;
export type FolderFilter = Readonly<Record<string, Condition>>;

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

/** Reports whether the value of a folder meets the condition on its column. */
export function meets(column: string, value: string | null, condition: Condition): boolean {
  if (Array.isArray(condition)) return condition.some((choice: Condition) => meets(column, value, choice));
  if (value === null || condition === null) return value === condition;
  const order = (bound: Bound): number => compareFolder(column, value, bound);
  if (isBound(condition)) return order(condition) === 0;
  const { min, max } = condition as Range;
  return (min === undefined || order(min) >= 0) && (max === undefined || order(max) <= 0);
}
