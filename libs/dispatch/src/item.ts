import { LOGICAL_BITS } from '@synod/metadata';
import { decodeRow, timeIn } from '@synod/queues';
import type { Timestamp } from '@synod/two-phase-commit';

/** Ranges of a queue that its dispatcher follows. */
export const RANGES = ['starts', 'due', 'held', 'dead'] as const;
export type Range = (typeof RANGES)[number];

/** Length above which a dispatcher leaves it to the worker to read a row. */
const VALUE_LENGTH_MAX = 6_000;

/** Row of a queue, reduced to what its dispatcher needs. */
export interface Item {
  /** Key without the prefix of the queue, with one character for each byte. */
  readonly key: string;
  readonly version: Timestamp;
  readonly kind: 'queued' | 'leased' | 'held' | 'dead' | 'start';
  /** Due time, end of the lease, time of death or time of the start. */
  readonly atMs: number;
  readonly priority: number;
  /** Empty for a message without a key. */
  readonly limitKey: string;
  /** Copy of a queued row, which saves its worker a read. */
  value: string | undefined;
}

export function itemOf(range: Range, key: string, bytes: Buffer, version: Timestamp): Item {
  const item = (kind: Item['kind'], atMs: number, limitKey = '', priority = 0, value?: string): Item => ({
    key,
    version,
    kind,
    atMs,
    priority,
    limitKey,
    value,
  });
  if (range === 'dead') return item('dead', timeIn(key, 'dead/'));
  const value = bytes.toString();
  if (range === 'starts') return item('start', timeOf(version), value);
  const row = decodeRow({ value, bytes });
  if (range === 'held') return item('held', Number(row?.dueAtMs) || 0);
  // A row that is no message needs a worker at once, like a lease that has ended.
  if (row === undefined) return item('leased', 0);
  if (row.lease !== undefined) return item('leased', timeOf(version) + row.lease.ms, row.limitKey ?? '');
  return item(
    'queued',
    timeIn(key, 'due/'),
    row.limitKey ?? '',
    row.priority ?? 0,
    value.length > VALUE_LENGTH_MAX ? undefined : value,
  );
}

export function timeOf(timestamp: Timestamp): number {
  return Number(timestamp >> LOGICAL_BITS);
}

export function compareKeys(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** Order in which due messages start. A key begins with the due time. */
export function byPriority(a: Item, b: Item): number {
  return a.priority - b.priority || compareKeys(a.key, b.key);
}
