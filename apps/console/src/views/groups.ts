import { type Group, PAGE_ROWS } from '../api';

/** Groups items by a name. Returns one page of the largest groups, each with its first items. */
export function groupsOf<Item>(
  items: readonly Item[],
  nameOf: (item: Item) => string,
  examplesMax: number,
): Group<Item>[] {
  const groups = new Map<string, Group<Item>>();
  for (const item of items) {
    const name = nameOf(item);
    const group = groups.get(name);
    if (group === undefined) groups.set(name, { name, count: 1, examples: [item] });
    else {
      group.count++;
      if (group.count <= examplesMax) group.examples.push(item);
    }
  }
  return [...groups.values()].sort((a, b) => b.count - a.count).slice(0, PAGE_ROWS);
}
