import { decodeRow, type QueueKeys, type Row, timeIn, transitions, valueOfPayload } from '@synod/queues';
import { perform } from '@synod/store-client';
import type { Entry } from '../api/key-values';
import type { MessageState, StoredMessage } from '../api/queues';
import type { Snapshot } from '../api/transactions';
import { timeOf } from '../store/time';
import type { StoreTransaction } from './ports';

const UNREADABLE = 'the row is no message of a format that this release knows; its text is the data';

export const ALL_RANGES = ['due', 'held', 'dead'] as const;
export type Range = (typeof ALL_RANGES)[number];

/** Row of a range, with its state at some moment. */
export interface Found {
  readonly entry: Entry;
  /** Message; undefined if the row is none. */
  readonly row: Row | undefined;
  readonly id: string;
  readonly state: MessageState;
  readonly dueAtMs: number;
}

/** Yields all rows of the ranges. */
export async function* scan(now: Snapshot, keys: QueueKeys, ranges: readonly Range[]): AsyncGenerator<Found> {
  for (const range of ranges)
    for await (const entry of now.entries(keys[range], { metadata: true })) yield foundOf(now, keys, range, entry);
}

/** Returns the message at a key; undefined unless it has this name. */
export async function readAt(now: Snapshot, keys: QueueKeys, key: string, name: string): Promise<Found | undefined> {
  const range = ALL_RANGES.find((each) => key.startsWith(keys[each]));
  const entry = await now.getEntry(key);
  const found = range && entry && foundOf(now, keys, range, entry);
  return found?.row?.name === name ? found : undefined;
}

export async function messageOf(now: Snapshot, keys: QueueKeys, found: Found): Promise<StoredMessage> {
  const { entry, row, id, state, dueAtMs } = found;
  const { group, attempts = 0, enqueuedAtMs = dueAtMs, error } = row ?? { error: UNREADABLE };
  const data = row === undefined ? entry.value : parsed(row.data ?? (await now.getEntry(keys.data(row.name)))?.value);
  return {
    id,
    state,
    data,
    group,
    attempts,
    enqueuedAtMs,
    dueAtMs,
    error,
    priority: row?.priority,
    limitKey: row?.limitKey,
  };
}

/** Deletes a row that the transaction has read, and frees its id. */
export function remove(tx: StoreTransaction, keys: QueueKeys, { entry, row }: Found): Promise<void> {
  return perform(tx.buffered, transitions.purge(keys, { key: Buffer.from(entry.keyBytes), row }));
}

function foundOf(now: Snapshot, keys: QueueKeys, range: Range, entry: Entry): Found {
  const row = decodeRow(entry);
  const dueAtMs = range === 'held' ? (row?.dueAtMs ?? 0) : timeIn(entry.key, keys[range]);
  const id = row?.id ?? entry.key.slice(keys[range].length);
  const state = range === 'dead' ? 'dead' : stateOf(entry, row, dueAtMs, timeOf(now.timestamp));
  return { entry, row, id, dueAtMs, state };
}

/** A message whose lease has ended waits for a worker. */
function stateOf({ version }: Entry, row: Row | undefined, dueAtMs: number, nowMs: number): MessageState {
  if (row?.lease !== undefined) return timeOf(version) + row.lease.ms > nowMs ? 'running' : 'waiting';
  return dueAtMs > nowMs ? 'delayed' : 'waiting';
}

function parsed(data: string | undefined): unknown {
  try {
    return valueOfPayload(data ?? '');
  } catch {
    return data;
  }
}
