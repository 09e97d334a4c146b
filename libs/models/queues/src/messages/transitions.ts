// The states of a message, and one function for each transition. Waiting and running messages both lie in the range `due`.
//
//   transition    from                  to
//   enqueue       nothing               waiting; held, if its group has other messages
//   passTurn      held                  waiting, when the head of its group is gone or dead
//   lease         waiting               running
//   extend        running               running
//   release       running               waiting, as before the lease
//   acknowledge   running               gone
//   fail          running               waiting (`retry`) or dead (`deadLetter`)
//   expire        running               the same, if its worker is silent
//   revive        dead                  waiting or held
//   remove        waiting, held, dead   gone
//   purge         waiting, held, dead   gone, and its id is free
//
// A transition that returns false has found another state, and has written nothing. All its keys have one hash tag, but for the settings
// and the index of ids.
// Invariant `one-head-per-group`: a group that has messages has exactly one of them in `due`, the one with the lowest turn.
// Invariant `only-the-holder-acknowledges`: each transition of a holder compares the row with `Lease.value`, which no other attempt has.
import type { Fence } from '@synod/messages';
import type { Timestamp } from '@synod/two-phase-commit';
import { decodeRow, encodeRow, isInline, type QueueKeys, type Row } from '../layout';
import { addPlace, dropPlace, INDEXED, movePlace, placeOf } from './places';
import { erase, put, read, readFirst, readText, readTime, type Steps } from './steps';

/** Row of a queue, as its reader has seen it. */
export interface Seen {
  readonly key: Buffer;
  readonly version: Timestamp;
  /** Message; undefined if the row is none. */
  readonly row: Row | undefined;
}

/** Waiting message that a dispatcher has offered. */
export interface Waiting extends Seen {
  readonly row: Row;
  readonly value: Buffer;
  readonly fence: Fence | undefined;
}

/** Message while one attempt holds it. */
export interface Lease {
  readonly key: Buffer;
  readonly row: Row;
  readonly value: Buffer;
}

/** Earliest start of a message. A field is 0 if it was not given. */
export interface StartTime {
  readonly delayMs: number;
  readonly runAtMs: number;
}

/** End of an attempt that did not acknowledge its message. */
export type Failure =
  | { readonly kind: 'retried'; readonly error: string; readonly next: StartTime }
  | { readonly kind: 'given-back'; readonly next: StartTime }
  | { readonly kind: 'dead'; readonly error: string };

/** Returns the due time. A time in the past counts as the present, so that it overtakes no other message. */
export function dueTime({ delayMs, runAtMs }: StartTime, nowMs: number): number {
  return Math.max(nowMs + delayMs, runAtMs);
}

/** @param token text that no other attempt has */
export function leaseOf({ key, row: waiting }: Waiting, token: string, ms: number): Lease {
  const row = { ...waiting, attempts: waiting.attempts + 1, lease: { token, ms } };
  return { key, row, value: Buffer.from(encodeRow(row)) };
}

/** @param id time for which the queue remembers the id, and whether it accepts an id that it remembers already */
export function* enqueue(
  keys: QueueKeys,
  row: Row,
  dueAtMs: number,
  id?: { readonly ttlMs: number; readonly replace: boolean },
): Steps<boolean> {
  if (id !== undefined) {
    if (!id.replace && (yield* readText(keys.id(row.id))) !== undefined) return false;
    yield put(keys.id(row.id), INDEXED, id.ttlMs);
    if (row.resultTtlMs !== undefined) yield erase(keys.result(row.id));
  }
  // A message of a group may move before it runs, and its acknowledgement is a transaction anyway.
  const isSole = row.indexed && row.group === undefined && (yield* placeOf(keys, row)) === undefined;
  if (row.indexed) yield* addPlace(keys, row);
  const isLarge = row.data !== undefined && !isInline(row.data);
  if (isLarge) yield put(keys.data(row.name), row.data);
  yield* append(keys, { ...row, sole: isSole || undefined, data: isLarge ? undefined : row.data }, dueAtMs);
  return true;
}

export function* lease(keys: QueueKeys, waiting: Waiting, { key, row, value }: Lease): Steps<boolean> {
  const { fence } = waiting;
  if (fence === undefined) return yield* swap(key, waiting.value, value);
  // In a queue with limits, the dispatcher counts the offer only while both rows keep their versions.
  const [settings, message] = yield* read(keys.settings, key);
  if (settings?.version !== fence.version || message?.version !== waiting.version) return false;
  yield put(key, value);
  if (fence.rememberMs > 0)
    yield put(keys.start(row.lease?.token ?? '', row.name), row.limitKey ?? '', fence.rememberMs);
  return true;
}

/** Writes the same value again, because a lease counts from its row's version. A lost answer thus leaves no doubt about the value. */
export function extend({ key, value }: Lease): Steps<boolean> {
  return swap(key, value, value);
}

export function release({ key, value }: Lease, waiting: Waiting): Steps<boolean> {
  return swap(key, value, waiting.value);
}

/** @param result payload to keep, unless a later message has taken over the id */
export function* acknowledge(keys: QueueKeys, held: Lease, result?: string): Steps<boolean> {
  const { row } = held;
  if (!(yield* isHeld(keys, held))) return false;
  if (result !== undefined && (yield* placeOf(keys, row))?.name === row.name)
    yield put(keys.result(row.id), result, row.resultTtlMs);
  yield* remove(keys, held);
  return true;
}

export function* fail(keys: QueueKeys, held: Lease, failure: Failure): Steps<boolean> {
  if (!(yield* isHeld(keys, held))) return false;
  yield* endAttempt(keys, held.key, held.row, failure);
  return true;
}

/** Fails the attempt of a silent worker, unless that worker has renewed its lease. */
export function* expire(keys: QueueKeys, seen: Seen & { readonly row: Row }, failure: Failure): Steps<boolean> {
  if ((yield* unchangedValue(seen)) === undefined) return false;
  yield* endAttempt(keys, seen.key, { ...seen.row, lapsed: true }, failure);
  return true;
}

/** Gives a dead letter all its attempts again. The caller's transaction must have read the row. */
export function* revive(keys: QueueKeys, key: Buffer, row: Row): Steps {
  yield erase(key);
  yield* append(keys, { ...row, attempts: 0, lapsed: undefined, sole: undefined }, yield* readTime());
}

/** Deletes a row with its data and its place. The caller's transaction must have read the row. */
export function* remove(keys: QueueKeys, { key, row }: Pick<Seen, 'key' | 'row'>): Steps {
  yield erase(key);
  if (row === undefined) return;
  if (row.data === undefined) yield erase(keys.data(row.name));
  if (row.indexed) yield* dropPlace(keys, row);
  if (row.group !== undefined && key.indexOf(keys.due) === 0) yield* passTurn(keys, row.group, row.turn);
}

/** Removes a row, and frees its id unless a later message has taken that over. The caller's transaction must have read the row. */
export function* purge(keys: QueueKeys, seen: Pick<Seen, 'key' | 'row'>): Steps {
  if (seen.row !== undefined && (yield* ownsId(keys, seen.row))) yield erase(keys.id(seen.row.id));
  yield* remove(keys, seen);
}

export function* removeIfUnchanged(keys: QueueKeys, seen: Seen): Steps<boolean> {
  if ((yield* unchangedValue(seen)) === undefined) return false;
  yield* remove(keys, seen);
  return true;
}

/** Moves a row that is no message to the dead letters, unchanged. @param name unique end of its new key */
export function* deadLetterForeignRow(keys: QueueKeys, seen: Seen, name: string): Steps<boolean> {
  const value = yield* unchangedValue(seen);
  if (value === undefined) return false;
  yield erase(seen.key);
  yield put(keys.deadAt(yield* readTime(), name), value);
  return true;
}

export function* isHeld(keys: QueueKeys, { key, row, value }: Lease): Steps<boolean> {
  // The next step needs the place, which thus costs no round trip of its own.
  const [stored] = yield* row.indexed ? read(key, keys.place(row.id)) : read(key);
  return stored?.value?.equals(value) === true;
}

/** Reports whether a message is the one for which the queue remembers its id. */
function* ownsId(keys: QueueKeys, row: Row): Steps<boolean> {
  if (row.indexed) return (yield* placeOf(keys, row))?.name === row.name;
  // An id that a producer has made up begins the name, and is not remembered. Old data: release 0.2.1 indexed no id.
  return !row.name.startsWith(`${row.id}{`) && (yield* readText(keys.id(row.id))) === '';
}

function* unchangedValue({ key, version }: Seen): Steps<Buffer | undefined> {
  const [stored] = yield* read(key);
  return stored?.version === version ? stored.value : undefined;
}

function* swap(key: Buffer, expected: Buffer, value: Buffer): Steps<boolean> {
  const [stored] = yield* read(key);
  if (stored?.value?.equals(expected) !== true) return false;
  yield put(key, value);
  return true;
}

function* endAttempt(keys: QueueKeys, key: Buffer, row: Row, failure: Failure): Steps {
  const change = failure.kind === 'given-back' ? { attempts: row.attempts - 1 } : { error: failure.error };
  const failed = { ...row, lease: undefined, sole: undefined, ...change };
  yield erase(key);
  yield* failure.kind === 'dead' ? deadLetter(keys, failed) : retry(keys, failed, failure.next);
}

function* retry(keys: QueueKeys, row: Row, next: StartTime): Steps {
  yield* putRow(keys, keys.dueAt(dueTime(next, yield* readTime()), row.name), row);
}

function* deadLetter(keys: QueueKeys, row: Row): Steps {
  yield* putRow(keys, keys.deadAt(yield* readTime(), row.name), row);
  if (row.group !== undefined) yield* passTurn(keys, row.group, row.turn);
}

/** Adds a message to the queue, or to the end of its group. */
function* append(keys: QueueKeys, row: Row, dueAtMs: number): Steps {
  if (row.group === undefined) return yield* putRow(keys, keys.dueAt(dueAtMs, row.name), row);
  const turn = Number((yield* readText(keys.group(row.group))) ?? 0);
  yield put(keys.group(row.group), String(turn + 1));
  if (turn === 0) yield* putRow(keys, keys.dueAt(dueAtMs, row.name), { ...row, turn });
  else yield* putRow(keys, keys.heldAt(row.group, turn), { ...row, turn, dueAtMs });
}

/** Makes the next message of a group its head, or ends the group. While the group has a backlog, this does not conflict with enqueues. */
function* passTurn(keys: QueueKeys, group: string, turn = 0): Steps {
  const nowMs = yield* readTime();
  let [next] = yield* read(keys.heldAt(group, turn + 1));
  const end = next?.value === undefined ? Number((yield* readText(keys.group(group))) ?? 0) : 0;
  if (end > turn + 1) {
    // A purge has left a gap.
    next = yield* readFirst(keys.heldAt(group, turn + 1), keys.heldAt(group, end));
  }
  if (next?.value === undefined) {
    yield erase(keys.group(group));
    return;
  }
  yield erase(next.key);
  const row = decodeRow({ value: next.value.toString(), bytes: next.value });
  // The message keeps its own due time. At the present time, it would wait for the whole backlog again.
  if (row !== undefined)
    return yield* putRow(keys, keys.dueAt(row.dueAtMs ?? nowMs, row.name), { ...row, dueAtMs: undefined });
  const name = next.key.toString().slice(keys.held.length);
  yield put(keys.deadAt(nowMs, name), next.value);
  yield* passTurn(keys, group, Number(name.slice(name.lastIndexOf('/') + 1)));
}

function* putRow(keys: QueueKeys, key: string, row: Row): Steps {
  yield put(key, encodeRow(row));
  if (row.indexed) yield* movePlace(keys, row, key);
}
