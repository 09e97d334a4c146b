import { decodeSettings, idTag, type QueueKeys, transitions } from '@synod/queues';
import { SynodError } from '@synod/runtime';
import { perform } from '@synod/store-client';
import type { CallOptions } from '../api/options';
import type { MessageState, QueueCounts, StoredMessage } from '../api/queues';
import type { Snapshot } from '../api/transactions';
import { timeOf } from '../store/time';
import { findOnly } from './by-id';
import { ALL_RANGES, type Found, messageOf, type Range, remove, scan } from './found';
import type { Store, StoreTransaction } from './ports';

/** Number of messages that one transaction retries or purges. */
const BATCH_MAX = 200;

/** Checked selection of messages. */
export interface Choice {
  readonly state: MessageState | undefined;
  readonly id: string | undefined;
  /** Further test of each message, for Synod's own tools. */
  readonly where?: (found: Found) => boolean;
}

/** Step for some messages that the transaction has read. Returns the number that it has changed. */
type Move = (tx: StoreTransaction, batch: readonly Found[]) => Promise<number>;

/** Progress of a retry or a purge. */
interface Progress {
  changed: number;
  /** Whether a batch may be committing. The snapshot around it can reach the time limit first. */
  isWriting: boolean;
}

const RANGES: Readonly<Record<MessageState, readonly Range[]>> = {
  waiting: ['due', 'held'],
  delayed: ['due', 'held'],
  running: ['due'],
  dead: ['dead'],
};

/** Counts by reading the rows, for a queue whose dispatcher cannot. */
export async function countMessages(now: Snapshot, keys: QueueKeys, countMax: number): Promise<QueueCounts> {
  const counts = { name: keys.queue, waiting: 0, delayed: 0, running: 0, dead: 0, capped: false, lagMs: 0 };
  const count = async (ranges: readonly Range[]): Promise<void> => {
    let left = countMax;
    for await (const { row, state, dueAtMs } of scan(now, keys, ranges)) {
      if (left-- === 0) {
        counts.capped = true;
        return;
      }
      counts[state]++;
      if (state === 'waiting' && row !== undefined)
        counts.lagMs = Math.max(counts.lagMs, timeOf(now.timestamp) - dueAtMs);
    }
  };
  const [settings] = await Promise.all([now.get(keys.settings), count(['due', 'held']), count(['dead'])]);
  return { ...counts, paused: decodeSettings(settings).paused };
}

export async function peek(now: Snapshot, keys: QueueKeys, choice: Choice, limit: number): Promise<StoredMessage[]> {
  const messages: StoredMessage[] = [];
  const only = await findOnly(now, keys, choice.id);
  if (only !== undefined && isChosen(only, choice)) return [await messageOf(now, keys, only)];
  for await (const found of scan(now, keys, choice.state ? RANGES[choice.state] : ALL_RANGES)) {
    if (isChosen(found, choice) && messages.push(await messageOf(now, keys, found)) === limit) break;
  }
  return messages;
}

/** @param limits returns the signal and the time that the call has left */
export async function retry(
  store: Store,
  keys: QueueKeys,
  selection: Omit<Choice, 'state'>,
  limits: () => CallOptions,
): Promise<number> {
  const move: Move = async (tx, batch) => {
    const letters = batch.flatMap(({ entry, row }) => (row === undefined ? [] : [{ entry, row }]));
    await Promise.all(letters.flatMap(({ row }) => (row.group === undefined ? [] : [tx.get(keys.group(row.group))])));
    for (const { entry, row } of letters)
      await perform(tx.buffered, transitions.revive(keys, Buffer.from(entry.keyBytes), row));
    return letters.length;
  };
  const choice = { ...selection, state: 'dead' } as const;
  return (
    (await changeOnly(store, keys, choice, limits, move)) ??
    inBatches('retried', (progress) => change(store, keys, 'dead', choice, limits, move, progress))
  );
}

export async function purge(store: Store, keys: QueueKeys, choice: Choice, limits: () => CallOptions): Promise<number> {
  const move: Move = async (tx, batch) => {
    // Only one message of a group is due, so these steps share no key, unless messages share an id.
    const ids = new Set<string>();
    const repeated = new Set(batch.filter(({ id }) => ids.has(id) || !ids.add(id)));
    await Promise.all(batch.filter((found) => !repeated.has(found)).map((found) => remove(tx, keys, found)));
    for (const found of repeated) await remove(tx, keys, found);
    return batch.length;
  };
  const count = await changeOnly(store, keys, choice, limits, move);
  if (count !== undefined) return count;
  return inBatches('purged', async (progress) => {
    // In the direction in which messages move, so that none slips from an unread range into one that is done.
    for (const range of ['held', 'due', 'dead'] as const) {
      if (choice.state !== undefined && !RANGES[choice.state].includes(range)) continue;
      await change(store, keys, range, choice, limits, move, progress);
    }
    if (choice.state === undefined && choice.id === undefined) {
      await sweepPlaces(store, keys, limits);
      await store.kv.delete(keys.about, limits());
    }
  });
}

/**
 * Runs a change of many messages, and returns their number.
 * @throws {SynodError} `outcome-unknown` if it fails halfway, because every other kind promises that nothing has changed
 */
async function inBatches(verb: string, work: (progress: Progress) => Promise<void>): Promise<number> {
  const progress: Progress = { changed: 0, isWriting: false };
  try {
    await work(progress);
    return progress.changed;
  } catch (cause) {
    if (!(cause instanceof SynodError) || (progress.changed === 0 && !progress.isWriting)) throw cause;
    const done = `the call stopped after it had ${verb} ${progress.changed} or more messages`;
    throw new SynodError('outcome-unknown', `${done}; call it again for the rest: ${cause.message}`, { cause });
  }
}

/** Old data: deletes the places whose messages a worker of 0.2.1 has finished. */
function sweepPlaces(store: Store, keys: QueueKeys, limits: () => CallOptions): Promise<void> {
  return store.snapshot(async (now) => {
    const used = new Set<string>();
    for await (const { id } of scan(now, keys, ALL_RANGES)) used.add(idTag(id));
    const batch: { key: string; value: string }[] = [];
    const flush = () =>
      Promise.all(batch.splice(0).map(({ key, value }) => store.kv.compareAndSet(key, value, undefined, limits())));
    for await (const place of now.entries(keys.places))
      if (!used.has(place.key.slice(keys.places.length)) && batch.push(place) === BATCH_MAX) await flush();
    await flush();
  }, limits());
}

/** Changes the only message with the chosen id. Returns undefined if the index does not show one, so that the caller must scan. */
async function changeOnly(
  store: Store,
  keys: QueueKeys,
  choice: Choice,
  limits: () => CallOptions,
  move: Move,
): Promise<number | undefined> {
  if (choice.id === undefined) return undefined;
  return store.transaction(async (tx) => {
    const only = await findOnly(tx, keys, choice.id);
    if (only === undefined || !isChosen(only, choice)) return undefined;
    return only.state === 'running' ? 0 : move(tx, [only]);
  }, limits());
}

/** Changes the chosen messages of one snapshot in batches. Leaves out those that run, or have changed since. */
function change(
  store: Store,
  keys: QueueKeys,
  range: Range,
  choice: Choice,
  limits: () => CallOptions,
  move: Move,
  progress: Progress,
): Promise<void> {
  const commit = (batch: readonly Found[]): Promise<number> =>
    store.transaction(async (tx) => {
      const [present] = await Promise.all([
        Promise.all(batch.map(({ entry }) => tx.getEntry(entry.keyBytes))),
        Promise.all(batch.flatMap(({ row }) => (row?.indexed ? [tx.get(keys.place(row.id))] : []))),
      ]);
      return move(
        tx,
        batch.filter(({ entry }, index) => present[index]?.value === entry.value),
      );
    }, limits());
  return store.snapshot(async (now) => {
    const batch: Found[] = [];
    const flush = async (): Promise<void> => {
      progress.isWriting = true;
      try {
        progress.changed += await commit(batch.splice(0));
      } finally {
        progress.isWriting = false;
      }
    };
    for await (const found of scan(now, keys, [range])) {
      if (found.state === 'running' || !isChosen(found, choice)) continue;
      // A transaction may scan a hundred times, and the head of a group may need a scan.
      const batchMax = range === 'due' && found.row?.group !== undefined ? 50 : BATCH_MAX;
      if (batch.push(found) >= batchMax) await flush();
    }
    if (batch.length > 0) await flush();
  }, limits());
}

function isChosen(found: Found, { state = found.state, id = found.id, where }: Choice): boolean {
  return found.state === state && found.id === id && (where?.(found) ?? true);
}
