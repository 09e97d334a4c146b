import type { SubjectKind } from '@synod/messages';

/** Estimated size of some data. Null means "others": small lines that differ in this label were folded into one. */
export interface UsageLine {
  /** Empty for the default namespace. */
  readonly namespace: string | null;
  readonly kind: SubjectKind | null;
  /** Name of the collection or the queue, or the first part of the keys. */
  readonly name: string | null;
  /** Name of an index. Empty for the records of a collection, and for all other data. */
  readonly index: string | null;
  readonly rows: number;
  /** Size of the keys and their newest values, for one copy and before compression. */
  readonly bytes: number;
}

export type UsageLabels = Omit<UsageLine, 'rows' | 'bytes'>;

const DATA = ['namespace', 'kind', 'name'] as const;
const ALL_OTHERS: UsageLabels = { namespace: null, kind: null, name: null, index: null };

/** Labels that each grouping shows, and the lines that it takes. */
const VIEWS = {
  namespace: { shown: ['namespace'], takes: () => true },
  data: { shown: DATA, takes: () => true },
  collection: { shown: DATA, takes: ({ kind }) => kind === 'collection' },
  index: { shown: [...DATA, 'index'], takes: ({ kind, index }) => kind === 'collection' && index !== '' },
  queue: { shown: DATA, takes: ({ kind }) => kind === 'queue' },
  prefix: { shown: DATA, takes: ({ kind }) => kind === 'keys' },
} as const satisfies Record<string, { shown: readonly (keyof UsageLabels)[]; takes: (line: UsageLine) => boolean }>;

export type UsageGrouping = keyof typeof VIEWS;
export const USAGE_GROUPINGS = Object.keys(VIEWS) as readonly UsageGrouping[];

/** Row of `synod usage`. It has only the labels of its grouping. */
export interface UsageRow extends Partial<UsageLabels> {
  /** Number of records, keys and rows of queues; by index, the number of entries. */
  readonly rows: number;
  readonly bytes: number;
  /** Part of `bytes` that indexes take. */
  readonly indexBytes: number;
  /** Part of the size of all given lines, from 0 to 1. */
  readonly share: number;
}

/** Groups lines into rows, largest first. After `limit` rows, one further row holds the rest. */
export function usageRows(lines: readonly UsageLine[], by: UsageGrouping, limit = Infinity): UsageRow[] {
  const { shown, takes } = VIEWS[by];
  const allBytes = sumOf(lines, 'bytes');
  const groups = groupedBy(lines.filter(takes), (line) => shown.map((label) => line[label]));
  const rowOf = (group: readonly UsageLine[], labels: UsageLabels): UsageRow => ({
    ...Object.fromEntries(shown.map((label) => [label, labels[label]])),
    rows: Math.round(sumOf(by === 'index' ? group : group.filter(({ index }) => index === ''), 'rows')),
    bytes: Math.round(sumOf(group, 'bytes')),
    indexBytes: Math.round(
      sumOf(
        group.filter(({ index }) => index !== ''),
        'bytes',
      ),
    ),
    share: Math.round((1_000 * sumOf(group, 'bytes')) / (allBytes || 1)) / 1_000,
  });
  const named = groups
    .filter(([first]) => first.namespace !== null)
    .map((group) => ({ group, row: rowOf(group, group[0]) }))
    .sort((a, b) => b.row.bytes - a.row.bytes)
    .slice(0, limit);
  const listed = new Set(named.map(({ group }) => group));
  const rest = groups.filter((group) => !listed.has(group)).flat();
  return [...named.map(({ row }) => row), ...(rest.length === 0 ? [] : [rowOf(rest, ALL_OTHERS)])];
}

/** Returns one line for each set of labels. */
export function mergedLines(lines: readonly UsageLine[]): UsageLine[] {
  return groupedBy(lines, ({ namespace, kind, name, index }) => [namespace, kind, name, index]).map((group) => ({
    ...group[0],
    rows: sumOf(group, 'rows'),
    bytes: sumOf(group, 'bytes'),
  }));
}

/** Returns at most `countMax` lines with the same totals. Small lines lose their name first, and their namespace last. */
export function foldedLines(lines: readonly UsageLine[], countMax: number): UsageLine[] {
  const kept: UsageLine[] = [];
  let rest = mergedLines(lines);
  for (const dropped of [{ name: null }, { namespace: null, kind: null }]) {
    if (kept.length + rest.length <= countMax) break;
    rest.sort((a, b) => b.bytes - a.bytes);
    kept.push(...rest.splice(0, Math.floor(countMax / 2) - 1));
    // Entries of indexes stay apart, because they count as no rows.
    rest = mergedLines(rest.map((line) => ({ ...line, ...dropped, index: line.index === '' ? '' : null })));
  }
  return mergedLines([...kept, ...rest]);
}

function groupedBy(lines: readonly UsageLine[], labelsOf: (line: UsageLine) => unknown): [UsageLine, ...UsageLine[]][] {
  const groups = new Map<string, [UsageLine, ...UsageLine[]]>();
  for (const line of lines) {
    const key = JSON.stringify(labelsOf(line));
    if (groups.get(key)?.push(line) === undefined) groups.set(key, [line]);
  }
  return [...groups.values()];
}

function sumOf(lines: readonly UsageLine[], figure: 'rows' | 'bytes'): number {
  return lines.reduce((sum, line) => sum + line[figure], 0);
}
