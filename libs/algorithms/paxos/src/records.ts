import type { Ballot, Instance } from './ballot';
import type { Value } from './messages';

/**
 * Log record that a replica needs after a restart. To restore its state, the replica replays all records in order.
 *
 * Before the host truncates the log, it must append copies of the records that are still needed. `Replica.hardState` and
 * `Replica.recordsAbove` return these copies.
 */
export type ReplicaRecord =
  /** Promise to reject ballots lower than `ballot`. A proposer also writes this record for each new ballot of its own. */
  | { readonly kind: 'promised'; readonly ballot: Ballot }
  /** Vote for a value. The vote is also a promise to reject lower ballots. */
  | { readonly kind: 'voted'; readonly instance: Instance; readonly ballot: Ballot; readonly value: Value }
  /** Chosen value that this replica has learned from a peer, because it has no matching vote of its own. */
  | { readonly kind: 'learned'; readonly instance: Instance; readonly value: Value }
  /**
   * Duration of the longest lease that this replica may have granted, in microseconds. After a restart, the replica waits for this duration
   * before it makes a promise.
   */
  | { readonly kind: 'lease-granted'; readonly holdUs: number }
  /** Truncation marker. The log may lack records up to the instance `through`, because their effects are durable in the store. */
  | { readonly kind: 'truncated'; readonly through: Instance }
  /** Copy of an earlier vote, written before the log is truncated. Unlike the record `voted`, this copy does not raise the promised ballot. */
  | { readonly kind: 'copied-vote'; readonly instance: Instance; readonly ballot: Ballot; readonly value: Value };
