import type { Ballot, Instance } from './ballot';
import type { Value } from './messages';

/**
 * Log record that a replica needs after a restart. To restore its state, the replica replays all records in order.
 *
 * Before the host truncates the log, it must append copies of the records that are still needed. `Replica.hardState` and
 * `Replica.recordsAbove` return these copies.
 */
export type ReplicaRecord =
  /** Log record of a promise to reject ballots below `ballot`. A proposer also writes one whenever it starts a new ballot. */
  | { readonly kind: 'promised'; readonly ballot: Ballot }
  /** Vote for a value. The vote is also a promise to reject lower ballots. */
  | { readonly kind: 'voted'; readonly instance: Instance; readonly ballot: Ballot; readonly value: Value }
  /** Chosen value fetched from a peer. Logged only if this replica has no vote for that value. */
  | { readonly kind: 'learned'; readonly instance: Instance; readonly value: Value }
  /**
   * Duration of the longest lease that this replica may have granted, in microseconds. A restarted replica makes no promise until this time
   * has passed.
   */
  | { readonly kind: 'lease-granted'; readonly holdUs: number }
  /** Truncation marker. The log may lack records up to the instance `through`, because their effects are durable in the store. */
  | { readonly kind: 'truncated'; readonly through: Instance }
  /** Vote re-appended to survive log truncation. Unlike a `voted` record, it does not raise the promised ballot. */
  | { readonly kind: 'copied-vote'; readonly instance: Instance; readonly ballot: Ballot; readonly value: Value };
