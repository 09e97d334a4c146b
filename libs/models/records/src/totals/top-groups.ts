import { storedElement } from '../conditions/field-values';
import type { Aggregation, Measure, Total } from './aggregation';

/** Totals of a group, with the values by which its fields sort. The name of a period sorts wrongly outside the years 0 to 9999. */
export interface RankedTotal {
  readonly total: Total;
  readonly by: readonly unknown[];
}

type SortKey = string | number | bigint;

/** Applies `sort` and `limit`. Equal groups keep their order. */
export function topGroups(groups: readonly RankedTotal[], { by, sort, limit }: Aggregation): Total[] {
  const readers = sort.map(({ column }): ((group: RankedTotal) => SortKey) => {
    const at = by.findIndex((field) => column === `group.${field}`);
    if (at >= 0) return (group) => storedElement(group.by[at]);
    // The sum of no values is the number 0, which must sort among bigints.
    if (column.startsWith('sum.')) return ({ total }) => valueIn(total, column) as SortKey;
    return ({ total }) => storedElement(valueIn(total, column));
  });
  const compare = (a: readonly SortKey[], b: readonly SortKey[]): number => {
    for (const [at, { isDescending }] of sort.entries()) {
      const [first, second] = [a[at] as SortKey, b[at] as SortKey];
      if (first < second) return isDescending ? 1 : -1;
      if (first > second) return isDescending ? -1 : 1;
    }
    return 0;
  };
  return groups
    .map((group) => ({ total: group.total, keys: readers.map((read) => read(group)) }))
    .sort((a, b) => compare(a.keys, b.keys))
    .slice(0, limit)
    .map(({ total }) => total);
}

/** Returns the value of a column such as `sum.lines.quantity`. */
export function valueIn(total: Total, column: string): unknown {
  const dot = column.indexOf('.');
  return dot < 0 ? total.count : total[column.slice(0, dot) as 'group' | Measure]?.[column.slice(dot + 1)];
}
