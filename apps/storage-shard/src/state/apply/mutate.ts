import { addToCounter, type KeyMutation, type Mutation, type MutationResult, VALUE_BYTES_MAX } from '@synod/messages';
import { deadlineAt } from '@synod/metadata';
import type { Key, Timestamp } from '@synod/two-phase-commit';
import { keyText } from '../rows/key-text';
import type { LockTable } from '../rows/lock-table';
import type { Value } from '../rows/row-codec';
import type { ShardRowsWriter } from '../rows/shard-rows';
import { breakOfChain, writeConditionally } from './conditional-write';

/**
 * Maximum number of bytes that a mutation batch may read. The limit also bounds the bytes that appends write, because an append reads the
 * whole value before it rewrites the value.
 */
const READ_BYTES_MAX = 4 << 20;
const WRITTEN: MutationResult = { outcome: 'written', number: 0 };

interface KeyState {
  readonly value: Value;
  readonly deadline?: Timestamp | undefined;
}

/** Result of a mutation, and the state of the key afterwards. */
interface Evaluated extends KeyState {
  readonly result: MutationResult;
}

/**
 * Applies mutations in order, each at its own timestamp. Later mutations see earlier writes. Puts are blind writes.
 * @param claimed keys to treat as locked
 * @returns one result per executed mutation; never empty
 */
export function mutate(
  rows: ShardRowsWriter,
  locks: LockTable,
  mutations: readonly Mutation[],
  firstTs: Timestamp,
  claimed?: ReadonlySet<Key>,
): MutationResult[] {
  const results: MutationResult[] = [];
  // Values that this batch has read and updated. Many increments of one key need only one read.
  const current = new Map<Key, KeyState>();
  let readBytes = 0;
  const run = (mutation: KeyMutation, ts: Timestamp): Evaluated => {
    if (!locks.isEmpty && locks.blocksWrite(keyText(mutation.key)) !== undefined) return refused('locked', undefined);
    if (claimed?.has(keyText(mutation.key))) return refused('locked', undefined);
    if (mutation.kind === 'put') {
      if (current.size > 0) current.delete(keyText(mutation.key));
      return { result: WRITTEN, value: mutation.value, deadline: deadlineOf(mutation, ts) };
    }
    const key = keyText(mutation.key);
    const before = current.get(key) ?? rows.newest(mutation.key);
    const { result, value } = evaluate(mutation, before?.value);
    readBytes += before?.value?.length ?? 0;
    const deadline = result.outcome === 'written' ? deadlineOf(mutation, ts, before) : before?.deadline;
    const evaluated = { result: withDeadline(result, mutation, deadline), value, deadline };
    current.set(key, evaluated);
    return evaluated;
  };
  for (const mutation of mutations) {
    const ts = firstTs + BigInt(results.length);
    if (mutation.kind === 'conditional') {
      results.push(breakOfChain(mutation, results.at(-1)) ?? writeConditionally(rows, locks, mutation, ts, claimed));
      continue;
    }
    const { result, value, deadline } = run(mutation, ts);
    if (result.outcome === 'written') rows.putVersion(mutation.key, ts, value, deadline);
    results.push(result);
    if (readBytes >= READ_BYTES_MAX) break;
  }
  return results;
}

/**
 * Returns the mutations that a leader may log as one batch. In `mutate`, a key's cached value outlasts a conditional write of that key.
 *
 * Old rows: a log of store version 5 must replay to the same result. So the cache stays, and a batch ends before a read of such a value.
 */
export function beforeStaleRead(mutations: readonly Mutation[]): readonly Mutation[] {
  if (mutations.every(({ kind }) => kind !== 'conditional')) return mutations;
  const [cached, stale] = [new Set<Key>(), new Set<Key>()];
  for (const [index, mutation] of mutations.entries()) {
    if (mutation.kind === 'conditional') {
      for (const { key } of mutation.writes) if (cached.size > 0 && cached.has(keyText(key))) stale.add(keyText(key));
    } else if (mutation.kind === 'put') for (const keys of [cached, stale]) keys.delete(keyText(mutation.key));
    else if (stale.has(keyText(mutation.key))) return mutations.slice(0, index);
    else cached.add(keyText(mutation.key));
  }
  return mutations;
}

/** Returns the expiry timestamp of the version that a mutation writes at `ts`. */
function deadlineOf(mutation: KeyMutation, ts: Timestamp, before?: KeyState): Timestamp | undefined {
  const asked = deadlineAt(ts, mutation);
  if (mutation.kind === 'increment' || mutation.kind === 'append') return before?.deadline ?? asked;
  if (mutation.kind === 'delete-if-exists') return undefined;
  return mutation.kind !== 'renew' && mutation.value === undefined ? undefined : asked;
}

/** Adds the deadline only on request. The session stores the result, and an old log must replay to the same row. */
function withDeadline(result: MutationResult, mutation: KeyMutation, deadline: Timestamp | undefined): MutationResult {
  const isWanted = mutation.kind === 'increment' && mutation.reportDeadline && result.outcome === 'written';
  return isWanted && deadline !== undefined ? { ...result, deadline } : result;
}

function evaluate(mutation: Exclude<KeyMutation, { kind: 'put' }>, before: Value): Evaluated {
  switch (mutation.kind) {
    case 'compare-and-set': {
      const { expected, value } = mutation;
      const matches = expected === undefined ? before === undefined : before?.equals(expected) === true;
      return matches ? { result: WRITTEN, value } : refused('mismatch', before);
    }
    case 'renew':
      return before === undefined ? refused('mismatch', before) : { result: WRITTEN, value: before };
    case 'delete-if-exists':
      return before === undefined ? refused('mismatch', before) : { result: WRITTEN, value: undefined };
    case 'increment': {
      const number = addToCounter(before, mutation.by);
      if (typeof number === 'string') return refused(number, before);
      return { result: { outcome: 'written', number }, value: Buffer.from(String(number), 'latin1') };
    }
    case 'append': {
      const number = (before?.length ?? 0) + mutation.value.length;
      if (number > VALUE_BYTES_MAX) return refused('too-large', before);
      const value = before === undefined ? mutation.value : Buffer.concat([before, mutation.value]);
      return { result: { outcome: 'written', number }, value };
    }
  }
}

function refused(outcome: MutationResult['outcome'], value: Value): Evaluated {
  return { result: { outcome, number: 0 }, value };
}

/**
 * Applies an `expire` command. Checks each deadline again, because a write may have renewed the key after the leader proposed the command.
 * Invariant `keys-live-until-their-deadline`: a key is deleted only if its newest version has a deadline at or below `ts`.
 * @returns the expired keys that were not deleted because a transaction has locked them, or because their dependents have changed
 */
export function expire(rows: ShardRowsWriter, locks: LockTable, keys: readonly Buffer[], ts: Timestamp): Buffer[] {
  const locked: Buffer[] = [];
  // Only the keys of the command are latched, so only they may be written.
  const latched = new Set(keys.map(keyText));
  const isFree = (key: Buffer): boolean => latched.has(keyText(key)) && locks.blocksWrite(keyText(key)) === undefined;
  for (const key of keys) {
    const deadline = rows.newestDeadline(key);
    if (deadline === undefined) rows.dropDeadline(key);
    else if (deadline > ts) continue;
    else {
      const leaving = [key, ...rows.dependents(key)];
      if (!leaving.every(isFree)) {
        locked.push(key);
        continue;
      }
      for (const each of leaving) if (rows.liveVersion(each) !== 0n) rows.putVersion(each, ts, undefined);
      rows.dropDeadline(key);
    }
  }
  return locked;
}
