import type { Group } from '../api';

/** Number of variants of an error that stay apart, such as a few status codes. More variants are taken for ids. */
const VARIANTS_MAX = 5;
/** Quoted text, or a word. */
const PART = /"[^"]*"|'[^']*'|[\w@.-]+/g;

/** Groups items by a name. Returns the largest group first, each with its first items. */
export function groupsOf<Item>(
  items: readonly Item[],
  nameOf: (item: Item, index: number) => string,
  examplesMax: number,
): Group<Item>[] {
  return [...Map.groupBy(items, nameOf)]
    .map(([name, all]) => ({ name, count: all.length, examples: all.slice(0, examplesMax) as [Item, ...Item[]] }))
    .sort((a, b) => b.count - a.count);
}

/**
 * Groups items by their error. Many errors that share a more general name become one group, so that they do not bury a rare error.
 * @param namesOf returns the names of an item's error, from the most exact to the most general
 */
export function groupsByError<Item>(
  items: readonly Item[],
  namesOf: (item: Item) => readonly string[],
  examplesMax: number,
): Group<Item>[] {
  const names = items.map(namesOf);
  const variants = new Map<string, Set<string>>();
  for (const own of names) {
    for (let level = 1; level < own.length; level++)
      variants.getOrInsertComputed(own[level] as string, () => new Set()).add(own[level - 1] as string);
  }
  const isCommon = (name: string, level: number): boolean =>
    level === 0 || (variants.get(name)?.size ?? 0) > VARIANTS_MAX;
  return groupsOf(items, (_, index) => names[index]?.findLast(isCommon) ?? '', examplesMax);
}

/** Returns an error without its numbers, ids and quoted texts, such as `bad order …`. */
export function patternOf(error: string): string {
  return error.replace(PART, (part) => (/^["']|\d/.test(part) ? '…' : part));
}
