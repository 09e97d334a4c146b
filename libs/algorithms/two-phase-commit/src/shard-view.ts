import type { Decision, DecisionRecord } from './decision';
import type { Key, Span, Timestamp, TxnAttempt, TxnHandle } from './types';

/** Lock held on a key by a prepared transaction attempt. `prepTs` is a lower bound on the commit timestamp. */
export interface Lock extends TxnAttempt {
  readonly prepTs: Timestamp;
}

/**
 * State of one transaction at one shard.
 *
 *     working  -- prepare --> prepared -- resolve --> committed or aborted
 *     working  -- resolve --> aborted      (the abort arrived before the prepare)
 *     aborted  -- prepare of a later attempt --> prepared
 */
export type ParticipantState =
  | { readonly phase: 'working' }
  /**
   * In doubt: the shard has voted yes. It may neither commit nor abort before it learns the decision (Gray & Lamport, "Consensus on
   * Transaction Commit", §3).
   */
  | {
      readonly phase: 'prepared';
      readonly lock: Lock;
      /** Write set of the transaction attempt. A write intent locks each key. */
      readonly exclusive: readonly Key[];
      /** Keys that the attempt only reads. They have shared locks. */
      readonly shared: readonly Key[];
      /** Ranges that the attempt has scanned. Every key in a range has a shared lock, even a key that does not exist. */
      readonly ranges: readonly Span[];
    }
  | { readonly phase: 'committed'; readonly attempt: number; readonly commitTs: Timestamp }
  /** The attempt is aborted. The shard also rejects late prepare requests of this attempt and of earlier ones. */
  | { readonly phase: 'aborted'; readonly attempt: number };

export const WORKING: ParticipantState = { phase: 'working' };

/** Read-only view of a shard's replicated state, used by the two-phase commit logic. */
export interface ShardView {
  /** Safe point: the oldest allowed start timestamp of a transaction. Tombstones at or below it may already be removed. */
  readonly safePoint: Timestamp;
  /** Begin timestamp to assume for a transaction whose id contains no timestamp. Must be the same on all shards. */
  readonly undatedTs?: Timestamp | undefined;
  participation(txn: TxnHandle): ParticipantState;
  /** Returns the decision record of a transaction. Returns the state `none` if this shard is not the transaction's anchor. */
  decision(txn: TxnHandle): DecisionRecord;
  /** Returns the commit timestamp of a key's newest version, or 0 if the key has no version. A deletion also counts as a version. */
  newestVersion(key: Key): Timestamp;
  /** Returns the commit timestamp of a key's value, or 0 if the key is missing or deleted. */
  valueVersion(key: Key): Timestamp;
  intent(key: Key): Lock | undefined;
  keysWithIntents(): Iterable<Key>;
  /** Returns the locks of all attempts that have read the key or have scanned a range that contains the key. */
  sharedLocks(key: Key): readonly Lock[];
}

/** Change to the state of a shard. If a function returns several changes, the host must apply them atomically. */
export type Change<V> =
  | { readonly kind: 'participation'; readonly txn: TxnHandle; readonly state: ParticipantState }
  | { readonly kind: 'decision'; readonly txn: TxnHandle; readonly record: Decision }
  | { readonly kind: 'put-intent'; readonly key: Key; readonly lock: Lock; readonly value: V }
  | { readonly kind: 'drop-intent'; readonly key: Key }
  /** Turns an intent into a committed version. */
  | { readonly kind: 'commit-intent'; readonly key: Key; readonly commitTs: Timestamp }
  | { readonly kind: 'put-version'; readonly key: Key; readonly commitTs: Timestamp; readonly value: V };
