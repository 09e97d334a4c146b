import { decodeRow, encodeRow, INLINE_BYTES_MAX, type QueueKeys, type Row } from '@synod/queues';
import type { Bytes } from '../api/options';
import { timeOf } from '../store/time';
import { dropPlace, movePlace } from './places';
import type { StoreTransaction } from './ports';
import type { Failure } from './retries';
import { dueTime } from './start-time';

// The steps of a message between the ranges of its queue. Each runs in a transaction that has read the row. All keys of a step have one hash
// tag, but for the index of ids.
// Invariant `one-head-per-group`: a group that has messages has exactly one of them in `due`, the one with the lowest turn.

/** Returns a new message's row, after it has written large data to a key of its own. */
export function withDataStored(tx: StoreTransaction, keys: QueueKeys, row: Row): Row {
  if (row.data === undefined || isInline(row.data)) return row;
  tx.put(keys.data(row.name), row.data);
  return { ...row, data: undefined };
}

export function isInline(data: string): boolean {
  return data.length * 3 <= INLINE_BYTES_MAX || Buffer.byteLength(data) <= INLINE_BYTES_MAX;
}

/** Adds a message to the queue, or to the end of its group. Reads nothing for a message without a group and a place. */
export async function add(tx: StoreTransaction, keys: QueueKeys, row: Row, dueAtMs: number): Promise<void> {
  if (row.group === undefined) return putRow(tx, keys, keys.dueAt(dueAtMs, row.name), row);
  const turn = Number((await tx.get(keys.group(row.group))) ?? 0);
  tx.put(keys.group(row.group), String(turn + 1));
  if (turn === 0) await putRow(tx, keys, keys.dueAt(dueAtMs, row.name), { ...row, turn });
  else await putRow(tx, keys, keys.heldAt(row.group, turn), { ...row, turn, dueAtMs });
}

/** Deletes a message in any range, and its data. Leaves its group alone. */
export async function erase(tx: StoreTransaction, keys: QueueKeys, key: Bytes, row: Row): Promise<void> {
  tx.delete(key);
  if (row.data === undefined) tx.delete(keys.data(row.name));
  await dropPlace(tx, keys, row);
}

/** Deletes a message from `due`, and lets the next of its group follow. */
export async function finish(tx: StoreTransaction, keys: QueueKeys, key: Bytes, row: Row): Promise<void> {
  await erase(tx, keys, key, row);
  await passTurn(tx, keys, row);
}

/** Moves a running message to the time of its next attempt, or to the dead letters. */
export async function fail(
  tx: StoreTransaction,
  keys: QueueKeys,
  key: Bytes,
  row: Row,
  failure: Failure,
): Promise<void> {
  const nowMs = timeOf(tx.timestamp);
  const change = failure.kind === 'given-back' ? { attempts: row.attempts - 1 } : { error: failure.error };
  const failed = { ...row, lease: undefined, ...change };
  tx.delete(key);
  if (failure.kind !== 'dead') return putRow(tx, keys, keys.dueAt(dueTime(failure.next, nowMs), row.name), failed);
  await putRow(tx, keys, keys.deadAt(nowMs, row.name), failed);
  await passTurn(tx, keys, row);
}

async function putRow(tx: StoreTransaction, keys: QueueKeys, key: string, row: Row): Promise<void> {
  tx.put(key, encodeRow({ ...row, sole: undefined }));
  await movePlace(tx, keys, row, key);
}

/** Makes the next message of a group its head, or ends the group. While the group has a backlog, this does not conflict with enqueues. */
async function passTurn(tx: StoreTransaction, keys: QueueKeys, { group, turn = 0 }: Row): Promise<void> {
  if (group === undefined) return;
  const nowMs = timeOf(tx.timestamp);
  let next = await tx.getEntry(keys.heldAt(group, turn + 1));
  const end = next === undefined ? Number((await tx.get(keys.group(group))) ?? 0) : 0;
  if (end > turn + 1) {
    // A purge has left a gap.
    const rest = { start: keys.heldAt(group, turn + 1), end: keys.heldAt(group, end) };
    [next] = await tx.entries(rest, { limit: 1, metadata: true }).toArray();
  }
  if (next === undefined) return tx.delete(keys.group(group));
  tx.delete(next.keyBytes);
  const row = decodeRow(next);
  // The message keeps its own due time. At the present time, it would wait for the whole backlog again.
  if (row !== undefined)
    return putRow(tx, keys, keys.dueAt(row.dueAtMs ?? nowMs, row.name), { ...row, dueAtMs: undefined });
  tx.put(keys.deadAt(nowMs, next.key.slice(keys.held.length)), next.bytes);
  await passTurn(tx, keys, { group, turn: Number(next.key.slice(next.key.lastIndexOf('/') + 1)) } as Row);
}
