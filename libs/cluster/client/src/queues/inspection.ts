import { prefixEnd } from '@synod/runtime';
import type { Entry, KeyValue } from '../api/key-values';
import type { CallOptions } from '../api/options';
import type { MessageState, QueueCounts, Selection, StoredMessage } from '../api/queues';
import type { Snapshot } from '../api/transactions';
import { timeOf } from '../store/time';
import { decodeRow, QueueKeys, QUEUES_PREFIX, type Row, timeIn, unescaped } from './layout';
import { add, erase, finish } from './moves';
import type { Store, StoreTransaction } from './ports';

/** Number of messages that one transaction retries or purges. */
const BATCH_MAX = 200;
const UNREADABLE = 'the row is no message of a format that this release knows; its text is the data';

type Range = 'due' | 'held' | 'dead';
type Choice = Pick<Selection, 'state' | 'id'>;

const RANGES: Readonly<Record<MessageState, readonly Range[]>> = {
  waiting: ['due', 'held'],
  delayed: ['due', 'held'],
  running: ['due'],
  dead: ['dead'],
};

/** Row of a range, with its state at some moment. */
interface Found {
  readonly range: Range;
  readonly entry: KeyValue;
  /** Message; undefined if the row is none. */
  readonly row: Row | undefined;
  readonly id: string;
  readonly state: MessageState;
  readonly dueAtMs: number;
}

/** Returns the names of the queues. Reads one key of each. */
export async function queueNames(now: Snapshot): Promise<string[]> {
  const names: string[] = [];
  const end = endOf(QUEUES_PREFIX);
  for (let start: Uint8Array = Buffer.from(QUEUES_PREFIX); ;) {
    const [first] = await now.entries({ start, end }, { limit: 1, keysOnly: true }).toArray();
    if (first === undefined) return names;
    const name = unescaped(first.key.slice(QUEUES_PREFIX.length).split('/', 1)[0] ?? '');
    const { prefix } = new QueueKeys(name);
    const isQueue = name !== '' && Buffer.from(first.keyBytes).indexOf(prefix) === 0;
    if (isQueue) names.push(name);
    start = isQueue ? endOf(prefix) : Buffer.concat([first.keyBytes, Buffer.of(0)]);
  }
}

export async function countMessages(now: Snapshot, keys: QueueKeys, countMax: number): Promise<QueueCounts> {
  const counts = { name: keys.queue, waiting: 0, delayed: 0, running: 0, dead: 0, capped: false, lagMs: 0 };
  const count = async (ranges: readonly Range[]): Promise<void> => {
    let left = countMax;
    for await (const { row, state, dueAtMs } of find(now, keys, ranges)) {
      if (left-- === 0) {
        counts.capped = true;
        return;
      }
      counts[state]++;
      if (state === 'waiting' && row !== undefined)
        counts.lagMs = Math.max(counts.lagMs, timeOf(now.timestamp) - dueAtMs);
    }
  };
  await Promise.all([count(['due', 'held']), count(['dead'])]);
  return counts;
}

export async function peek(now: Snapshot, keys: QueueKeys, choice: Choice, limit: number): Promise<StoredMessage[]> {
  const messages: StoredMessage[] = [];
  for await (const found of find(now, keys, choice.state ? RANGES[choice.state] : ['due', 'held', 'dead'])) {
    if (!isChosen(found, choice)) continue;
    const { entry, row, id, state, dueAtMs } = found;
    const { group, attempts = 0, enqueuedAtMs = dueAtMs, error } = row ?? { error: UNREADABLE };
    const data = row === undefined ? entry.value : parsed(row.data ?? (await now.getEntry(keys.data(row.name)))?.value);
    if (messages.push({ id, state, data, group, attempts, enqueuedAtMs, dueAtMs, error }) === limit) break;
  }
  return messages;
}

/** @param limits returns the signal and the time that the call has left */
export function retry(
  store: Store,
  keys: QueueKeys,
  id: string | undefined,
  limits: () => CallOptions,
): Promise<number> {
  return change(store, keys, 'dead', { id }, limits, async (tx, batch) => {
    const letters = batch.flatMap(({ entry, row }) => (row === undefined ? [] : [{ entry, row }]));
    await Promise.all(letters.flatMap(({ row }) => (row.group === undefined ? [] : [tx.get(keys.group(row.group))])));
    for (const { entry, row } of letters) {
      tx.delete(entry.keyBytes);
      await add(tx, keys, { ...row, attempts: 0, lapsed: undefined }, timeOf(tx.timestamp));
    }
    return letters.length;
  });
}

export async function purge(store: Store, keys: QueueKeys, choice: Choice, limits: () => CallOptions): Promise<number> {
  let count = 0;
  // In the direction in which messages move, so that none slips from an unread range into one that is done.
  for (const range of ['held', 'due', 'dead'] as const) {
    if (choice.state !== undefined && !RANGES[choice.state].includes(range)) continue;
    count += await change(store, keys, range, choice, limits, async (tx, batch) => {
      const remove = async ({ entry, row }: Found): Promise<void> => {
        if (row === undefined) tx.delete(entry.keyBytes);
        else if (range === 'due') await finish(tx, keys, entry.keyBytes, row);
        else erase(tx, keys, entry.keyBytes, row);
      };
      // Only one message of a group is due, so these steps share no key.
      await Promise.all(batch.map(remove));
      return batch.length;
    });
  }
  if (choice.state === undefined && choice.id === undefined) await store.kv.delete(keys.about, limits());
  return count;
}

/** Changes the chosen messages of one snapshot in batches. Leaves out those that run, or have changed since. Returns their number. */
function change(
  store: Store,
  keys: QueueKeys,
  range: Range,
  choice: Choice,
  limits: () => CallOptions,
  move: (tx: StoreTransaction, batch: readonly Found[]) => Promise<number>,
): Promise<number> {
  const commit = (batch: readonly Found[]): Promise<number> =>
    store.transaction(async (tx) => {
      const present = await Promise.all(batch.map(({ entry }) => tx.getEntry(entry.keyBytes)));
      return move(
        tx,
        batch.filter(({ entry }, index) => present[index]?.value === entry.value),
      );
    }, limits());
  return store.snapshot(async (now) => {
    const batch: Found[] = [];
    let count = 0;
    for await (const found of find(now, keys, [range])) {
      if (found.state === 'running' || !isChosen(found, choice)) continue;
      // A transaction may scan a hundred times, and the head of a group may need a scan.
      const batchMax = range === 'due' && found.row?.group !== undefined ? 50 : BATCH_MAX;
      if (batch.push(found) >= batchMax) count += await commit(batch.splice(0));
    }
    return batch.length === 0 ? count : count + (await commit(batch));
  }, limits());
}

async function* find(now: Snapshot, keys: QueueKeys, ranges: readonly Range[]): AsyncGenerator<Found> {
  const nowMs = timeOf(now.timestamp);
  for (const range of ranges) {
    for await (const entry of now.entries(keys[range], { metadata: true })) {
      const row = decodeRow(entry);
      const dueAtMs = range === 'held' ? (row?.dueAtMs ?? 0) : timeIn(entry.key, keys[range]);
      const id = row?.id ?? entry.key.slice(keys[range].length);
      yield { range, entry, row, id, dueAtMs, state: range === 'dead' ? 'dead' : stateOf(entry, row, dueAtMs, nowMs) };
    }
  }
}

/** A message whose lease has ended waits for a worker. */
function stateOf({ version }: Entry, row: Row | undefined, dueAtMs: number, nowMs: number): MessageState {
  if (row?.lease !== undefined) return timeOf(version) + row.lease.ms > nowMs ? 'running' : 'waiting';
  return dueAtMs > nowMs ? 'delayed' : 'waiting';
}

function isChosen(found: Found, { state = found.state, id = found.id }: Choice): boolean {
  return found.state === state && found.id === id;
}

function parsed(data: string | undefined): unknown {
  try {
    return JSON.parse(data ?? '');
  } catch {
    return data;
  }
}

function endOf(prefix: string): Buffer {
  return prefixEnd(Buffer.from(prefix)) as Buffer;
}
