import { invariant } from '@synod/invariant';
import { compareAndSet, outcomeOf, sameDecision, type Decision } from './decision';
import type { Change, Lock, ParticipantState, ShardView } from './shard-view';
import { beganBefore } from './txn-id';
import {
  covers,
  sameTxn,
  txnName,
  type Key,
  type ShardId,
  type Span,
  type Timestamp,
  type TxnAttempt,
  type TxnHandle,
} from './types';

/** Version that a key must have when a shard votes. */
export interface Read {
  readonly key: Key;
  /** Commit timestamp of the observed write, or 0 for a key that was never written. */
  readonly version: Timestamp;
  /** Mark of a live check, whose version comes from no snapshot. It is that of the key's value, and 0 for a deleted key too. */
  readonly live?: true;
}

/** Version in a live check that stands for any version of a key that exists. The oracle never issues it. */
export const ANY_VERSION: Timestamp = 1n;

/** @param actual version of the key's value; 0 if it has none */
export function passesLiveCheck(expected: Timestamp, actual: Timestamp): boolean {
  return actual === expected || (expected === ANY_VERSION && actual !== 0n);
}

/** Keys that a commit attempt reads and writes on one shard. */
export interface Work<V> {
  readonly attempt: TxnAttempt;
  readonly reads: readonly Read[];
  readonly writes: readonly { readonly key: Key; readonly value: V }[];
  /**
   * Key ranges that the transaction has scanned. `prepare` locks these ranges. Afterwards, the shard's leader validates the rows in them.
   */
  readonly ranges?: readonly Span[];
}

/** Reason why a shard votes no. The refused request changes nothing on the shard. */
export type Refusal =
  /** The version that the transaction has read is no longer the newest. The client must run the transaction again. */
  | { readonly kind: 'changed'; readonly key: Key }
  /** The transaction has read a version that this replica has not applied. */
  | { readonly kind: 'unknown-version'; readonly key: Key }
  /** A live check has failed. A later copy of the request may pass it, such as after the key's deletion. */
  | { readonly kind: 'mismatch'; readonly key: Key }
  | { readonly kind: 'locked'; readonly key: Key; readonly holder: Lock }
  /** An earlier attempt of this transaction is still in doubt on this shard and must be resolved first. */
  | { readonly kind: 'earlier-attempt'; readonly earlier: Lock }
  /** The transaction is too old: it began before the shard's safe point. */
  | { readonly kind: 'too-old' }
  /** A later attempt of the same transaction has already prepared at this shard. */
  | { readonly kind: 'stale-attempt'; readonly attempt: number };

/**
 * Reports whether a shard's refusal to prepare is permanent, so that the shard will also refuse every duplicate of the request.
 * For example, a refusal for an outdated read is permanent, but a refusal for a lock conflict is not.
 * Invariant `unlogged-refusal-is-final`: a permanently refused attempt can never commit, so its abort needs no log entry.
 */
export function isFinal(refusal: Refusal): boolean {
  return refusal.kind === 'changed';
}

export type PrepareOutcome =
  | { readonly kind: 'prepared'; readonly prepTs: Timestamp }
  /** The transaction was already decided; `record` holds the decision. */
  | { readonly kind: 'decided'; readonly record: Decision }
  | { readonly kind: 'refused'; readonly refusal: Refusal };

export interface Transition<O, V> {
  readonly outcome: O;
  readonly changes: readonly Change<V>[];
}

/**
 * Checks whether a shard can prepare an attempt, without taking locks. Runs on the leader before the prepare is logged, and again on every
 * replica when it is applied.
 * @returns `undefined` if the shard can vote yes; otherwise the reply to the coordinator
 */
export function validate<V>(view: ShardView, work: Work<V>): PrepareOutcome | undefined {
  return ownState(view, work.attempt) ?? tooOld(view, work.attempt) ?? conflict(view, work);
}

/**
 * Rejects a transaction that began before the safe point (invariant `old-and-unknown-is-rejected`). A rejection does not mean
 * that the attempt aborted: the shard may have committed it and later garbage-collected the commit record.
 */
function tooOld({ safePoint, undatedTs }: ShardView, { txn, priority }: TxnAttempt): PrepareOutcome | undefined {
  return priority < safePoint || beganBefore(txn, safePoint, undatedTs) ? refused({ kind: 'too-old' }) : undefined;
}

/**
 * Answers a prepare request from this shard's earlier votes and decisions on the transaction. Returns undefined if they do not determine
 * the answer.
 */
function ownState(view: ShardView, { txn, attempt }: TxnAttempt): PrepareOutcome | undefined {
  const record = view.decision(txn);
  if (record.state !== 'none' && outcomeOf(attempt, record) !== 'undecided') return { kind: 'decided', record };
  const state = view.participation(txn);
  switch (state.phase) {
    case 'working':
      return undefined;
    case 'prepared':
      if (state.lock.attempt === attempt) return { kind: 'prepared', prepTs: state.lock.prepTs };
      if (state.lock.attempt < attempt) return refused({ kind: 'earlier-attempt', earlier: state.lock });
      return refused({ kind: 'stale-attempt', attempt: state.lock.attempt });
    case 'committed':
      return { kind: 'decided', record: { state: 'committed', attempt: state.attempt, commitTs: state.commitTs } };
    case 'aborted':
      if (state.attempt < attempt) return undefined;
      return { kind: 'decided', record: { state: 'aborted', attempt: state.attempt } };
  }
}

/** Checks whether the attempt conflicts with other transactions. */
function conflict<V>(view: ShardView, { attempt, reads, writes, ranges = [] }: Work<V>): PrepareOutcome | undefined {
  for (const { key, version, live } of reads) {
    if (live) {
      // Invariant `live-checks-are-exact`: the version may be of any age, so a missing row may be a value that was deleted and collected.
      if (passesLiveCheck(version, view.valueVersion(key))) continue;
      // The intent may be a deletion that its client already knows to be committed.
      const holder = view.intent(key);
      return refused(holder === undefined ? { kind: 'mismatch', key } : { kind: 'locked', key, holder });
    }
    // Read validation: the version that the transaction has read must still be the newest (Kung & Robinson, "On Optimistic Methods for
    // Concurrency Control", TODS 1981).
    const newest = view.newestVersion(key);
    // The transaction has read a deletion, and the shard has collected the deletion since.
    if (newest === 0n && version <= view.safePoint) continue;
    // The transaction has read the key after such a collection, and this replica lags behind. The real leader may still vote yes.
    if (version === 0n && newest < attempt.priority) return refused({ kind: 'unknown-version', key });
    if (newest > version) return refused({ kind: 'changed', key });
    if (newest < version) return refused({ kind: 'unknown-version', key });
  }
  for (const { key } of writes) {
    const holder = otherThan(attempt, [view.intent(key), ...view.sharedLocks(key)]);
    if (holder !== undefined) return refused({ kind: 'locked', key, holder });
  }
  for (const { key } of reads) {
    const holder = otherThan(attempt, [view.intent(key)]);
    if (holder !== undefined) return refused({ kind: 'locked', key, holder });
  }
  for (const range of ranges) {
    for (const key of view.keysWithIntents()) {
      const holder = covers(range, key) ? otherThan(attempt, [view.intent(key)]) : undefined;
      if (holder !== undefined) return refused({ kind: 'locked', key, holder });
    }
  }
  return undefined;
}

function otherThan(attempt: TxnAttempt, locks: readonly (Lock | undefined)[]): Lock | undefined {
  for (const lock of locks) if (lock !== undefined && !sameTxn(lock.txn, attempt.txn)) return lock;
  return undefined;
}

function refused(refusal: Refusal): PrepareOutcome {
  return { kind: 'refused', refusal };
}

/**
 * Phase 1 at one shard. A yes vote puts intents on the written keys, and shared locks on keys that were only read. Every replica calls this
 * function when it applies the log entry. After a yes vote, a repeated request gets the same answer.
 * @param prepTs lower bound for the commit timestamp: the highest timestamp that the shard has applied
 */
export function prepare<V>(view: ShardView, work: Work<V>, prepTs: Timestamp): Transition<PrepareOutcome, V> {
  const found = validate(view, work);
  if (found !== undefined) return { outcome: found, changes: [] };
  const { exclusive, shared } = lockSet(work);
  const lock: Lock = { ...work.attempt, prepTs };
  const changes: Change<V>[] = [
    {
      kind: 'participation',
      txn: lock.txn,
      state: { phase: 'prepared', lock, exclusive, shared, ranges: work.ranges ?? [] },
    },
  ];
  for (const { key, value } of work.writes) changes.push({ kind: 'put-intent', key, lock, value });
  return { outcome: { kind: 'prepared', prepTs }, changes };
}

/**
 * Commits a transaction at its anchor shard. All other participants must have voted yes. A single log entry validates the reads on this
 * shard, applies the writes and stores the decision record. A duplicate request finds that record and returns the same commit timestamp.
 * @param commitTs timestamp from the oracle. Before requesting it, the leader must latch the written keys to block concurrent reads.
 */
export function commitOnePhase<V>(view: ShardView, work: Work<V>, commitTs: Timestamp): Transition<PrepareOutcome, V> {
  const found = validate(view, work);
  if (found !== undefined && found.kind !== 'prepared') return { outcome: found, changes: [] };
  assertAfterLocks(work, commitTs);
  const { txn, attempt } = work.attempt;
  const record = compareAndSet(view.decision(txn), { state: 'committed', attempt, commitTs });
  const changes: Change<V>[] = [{ kind: 'decision', txn, record }];
  // An anchor with scanned ranges has prepared first, so its writes are intents.
  if (found?.kind === 'prepared') for (const change of resolve<V>(view, txn, record)) changes.push(change);
  else for (const { key, value } of work.writes) changes.push({ kind: 'put-version', key, commitTs, value });
  return { outcome: { kind: 'decided', record }, changes };
}

/** Returns the keys to lock. A key that is both read and written needs no shared lock, because its write intent is stronger. */
function lockSet<V>(work: Work<V>): { exclusive: Key[]; shared: Key[] } {
  const exclusive = new Set(work.writes.map(({ key }) => key));
  const shared = new Set(work.reads.map(({ key }) => key).filter((key) => !exclusive.has(key)));
  return { exclusive: [...exclusive], shared: [...shared] };
}

/** Checks that `ts` is higher than every version that the transaction has read (invariant `prep-ts-after-locks`). */
function assertAfterLocks<V>({ attempt, reads }: Work<V>, ts: Timestamp): void {
  for (const { version } of reads) {
    invariant(version < ts, 'prep-ts-after-locks', () => `${txnName(attempt.txn)} took ${ts} after reading ${version}`);
  }
}

/**
 * Records a decision at the transaction's anchor shard, unless a decision already exists. Then applies the recorded decision to the
 * transaction's locks on that shard.
 * @param proposal decision to record; an abort. Old rows: a log from before store version 4 may also hold a commit.
 * @param participants all shards that voted; empty for an abort
 */
export function decide<V>(
  view: ShardView,
  self: ShardId,
  txn: TxnHandle,
  proposal: Decision,
  participants: readonly ShardId[],
): Transition<Decision, V> {
  invariant(txn.anchor === self, 'one-record-per-transaction', () => `${txnName(txn)} is decided at shard ${self}`);
  const before = view.decision(txn);
  const record = compareAndSet(before, proposal);
  const state = view.participation(txn);
  const changes: Change<V>[] = [];
  if (!sameDecision(before, record)) {
    if (record.state === 'committed' && participants.includes(self)) assertVoted(state, record);
    changes.push({ kind: 'decision', txn, record });
  }
  // A transaction may have more rows than a call has room for arguments.
  if (state.phase === 'prepared') for (const change of resolve<V>(view, txn, record)) changes.push(change);
  return { outcome: record, changes };
}

/**
 * Asserts that the anchor shard voted yes for the attempt being committed (invariant `commit-needs-every-vote`). The other shards' votes
 * are not visible here.
 */
function assertVoted(state: ParticipantState, { attempt, commitTs }: Decision & { state: 'committed' }): void {
  const voted = state.phase === 'prepared' && state.lock.attempt === attempt;
  invariant(voted, 'commit-needs-every-vote', () => `attempt ${attempt} commits, but its anchor is ${state.phase}`);
  invariant(state.lock.prepTs <= commitTs, 'commit-ts-after-votes', () => `${commitTs} is below ${state.lock.prepTs}`);
}

/**
 * Runs phase 2 on one shard: commits or discards a transaction's write intents, and releases its locks. Duplicate and reordered calls are
 * safe. Aborting an old attempt never releases a newer attempt's locks.
 */
export function resolve<V>(view: ShardView, txn: TxnHandle, outcome: Decision): readonly Change<V>[] {
  const state = view.participation(txn);
  invariant(!contradicts(state, outcome), 'decision-never-changes', () => contradiction(txn, state, outcome));
  switch (state.phase) {
    case 'working':
      return [endedParticipation(txn, outcome)];
    case 'prepared':
      return resolvePrepared(state, outcome);
    case 'committed':
      return [];
    case 'aborted':
      return outcome.attempt > state.attempt ? [endedParticipation(txn, outcome)] : [];
  }
}

/** Reports whether an outcome contradicts the outcome that a shard has already applied. */
export function contradicts(state: ParticipantState, outcome: Decision): boolean {
  if (state.phase === 'committed') return outcomeOf(state.attempt, outcome) === 'aborted';
  return state.phase === 'aborted' && outcome.state === 'committed' && outcome.attempt <= state.attempt;
}

/**
 * Commits or discards the writes of a prepared attempt, and releases the attempt's locks.
 * If the commit timestamp is lower than the prepare timestamp, the writes are discarded. Only a faulty client can send such a commit.
 */
function resolvePrepared<V>(state: ParticipantState & { phase: 'prepared' }, outcome: Decision): Change<V>[] {
  const { txn, attempt, prepTs } = state.lock;
  const fate = outcomeOf(attempt, outcome);
  if (fate === 'undecided') return [];
  const changes: Change<V>[] = [endedParticipation(txn, outcome)];
  if (fate === 'committed' && outcome.state === 'committed' && prepTs <= outcome.commitTs) {
    const { commitTs } = outcome;
    for (const key of state.exclusive) changes.push({ kind: 'commit-intent', key, commitTs });
  } else {
    for (const key of state.exclusive) changes.push({ kind: 'drop-intent', key });
  }
  return changes;
}

function endedParticipation<V>(txn: TxnHandle, outcome: Decision): Change<V> {
  const state: ParticipantState =
    outcome.state === 'committed'
      ? { phase: 'committed', attempt: outcome.attempt, commitTs: outcome.commitTs }
      : { phase: 'aborted', attempt: outcome.attempt };
  return { kind: 'participation', txn, state };
}

function contradiction(txn: TxnHandle, state: ParticipantState, outcome: Decision): string {
  return `${txnName(txn)} is ${state.phase} here, but the outcome is ${outcome.state}(${outcome.attempt})`;
}
