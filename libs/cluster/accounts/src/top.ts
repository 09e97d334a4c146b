import type { SubjectKind } from '@synod/messages';
import { type Account, type Labels, merged, OTHERS } from './account';

const DATA = ['namespace', 'kind', 'name'] as const;

/** Labels that each grouping shows. */
const SHOWN = {
  user: ['user'],
  application: ['application'],
  namespace: ['namespace'],
  collection: DATA,
  queue: DATA,
  prefix: DATA,
  data: DATA,
  shape: [...DATA, 'shape'],
} as const satisfies Record<string, readonly (keyof Labels)[]>;

export type Grouping = keyof typeof SHOWN;
export const GROUPINGS = Object.keys(SHOWN) as readonly Grouping[];

/** Groupings that leave out the other kinds of data. */
const KINDS: Partial<Record<Grouping, SubjectKind>> = { collection: 'collection', queue: 'queue', prefix: 'keys' };

/** Figure of a row for each order. */
export const SORTS = {
  cpu: 'cpuMs',
  time: 'timeMs',
  calls: 'calls',
  latency: 'latencyMsMean',
  examined: 'rowsExamined',
  returned: 'rowsReturned',
  written: 'writtenBytes',
  conflicts: 'conflicts',
  refusals: 'refusals',
} as const satisfies Record<string, keyof TopRow>;

export type Sort = keyof typeof SORTS;

/** Row of `synod top`. It has only the labels of its groupings. */
export interface TopRow extends Partial<Labels> {
  readonly calls: number;
  readonly cpuMs: number;
  /** Part of the processor time of all given accounts, from 0 to 1. */
  readonly cpuShare: number;
  readonly timeMs: number;
  readonly latencyMsMean: number;
  readonly latencyMsMax: number;
  readonly rowsExamined: number;
  readonly rowsReturned: number;
  readonly writtenBytes: number;
  readonly conflicts: number;
  readonly refusals: number;
  readonly failures: number;
  readonly slowCalls: number;
  /** Index that would help. Only a row with a shape can have advice. */
  readonly advice?: string;
}

export interface TopOptions {
  readonly by: readonly Grouping[];
  readonly sort?: Sort;
  /** Number of rows after which one further row holds the rest. */
  readonly limit?: number;
}

/** Groups accounts into rows, largest first. The row whose labels are all "others" comes last. */
export function topRows(accounts: readonly Account[], { by, sort = 'cpu', limit = Infinity }: TopOptions): TopRow[] {
  const names = by.flatMap((grouping) => SHOWN[grouping]);
  const kinds = by.flatMap((grouping) => KINDS[grouping] ?? []);
  const shown = (labels: Labels): Partial<Labels> => Object.fromEntries(names.map((name) => [name, labels[name]]));
  const cpuUs = accounts.reduce((sum, account) => sum + account.cpuUs, 0);
  const rowOf = (account: Account): TopRow => ({ ...shown(account.labels), ...figuresOf(account, cpuUs) });
  const groups = merged(
    accounts.filter(({ labels: { kind } }) => kinds.length === 0 || kind === null || kinds.includes(kind)),
    (labels) => ({ ...OTHERS, ...shown(labels) }),
  );
  const first = groups
    .filter(({ labels }) => names.some((name) => labels[name] !== null))
    .map((account) => ({ account, row: rowOf(account) }))
    .sort((a, b) => b.row[SORTS[sort]] - a.row[SORTS[sort]] || b.account.cpuUs - a.account.cpuUs)
    .slice(0, limit);
  const listed = new Set(first.map(({ account }) => account));
  const rest = groups.filter((account) => !listed.has(account));
  return [...first.map(({ row }) => row), ...merged(rest, () => OTHERS).map(rowOf)];
}

/** Callers and data with the most of one figure. A field is absent if that figure is 0 everywhere. */
export type Highest = Partial<Record<'cpu' | 'conflicts' | 'written' | 'refusals', TopRow>>;

export function highestOf(accounts: readonly Account[]): Highest {
  const highest: Highest = {};
  for (const sort of ['cpu', 'conflicts', 'written', 'refusals'] as const) {
    const [row] = topRows(accounts, { by: ['user', 'application', 'data'], sort, limit: 1 });
    if (row !== undefined && row[SORTS[sort]] > 0) highest[sort] = row;
  }
  return highest;
}

function figuresOf(account: Account, allCpuUs: number): TopRow {
  const { calls, cpuUs, timeUs, rowsExamined, rowsReturned, writtenBytes, conflicts, refusals, advice } = account;
  const ms = (us: number): number => Math.round(us) / 1_000;
  return {
    calls,
    cpuMs: ms(cpuUs),
    cpuShare: Math.round((1_000 * cpuUs) / (allCpuUs || 1)) / 1_000,
    timeMs: ms(timeUs),
    latencyMsMean: ms(timeUs / Math.max(1, calls)),
    latencyMsMax: ms(account.latencyUsMax),
    rowsExamined,
    rowsReturned,
    writtenBytes,
    conflicts,
    refusals,
    failures: account.failures,
    slowCalls: account.slowCalls,
    ...(advice && { advice }),
  };
}
