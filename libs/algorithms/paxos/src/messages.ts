import type { Ballot, Instance, ReplicaId } from './ballot';

/** Value of one instance: a list of commands. An empty list is a no-op. A new leader proposes no-ops to fill gaps in the log. */
export type Value = readonly Uint8Array[];

/** Latest vote of an acceptor in one instance. */
export interface Vote {
  readonly instance: Instance;
  readonly ballot: Ballot;
  readonly value: Value;
}

/** Chosen value and its position in the log. */
export interface ChosenEntry {
  readonly instance: Instance;
  readonly value: Value;
}

/** Leases that a leader gave up for a leadership transfer. `ballot` is the leader's ballot. `round` is the leader's latest read-index round. */
export interface ReleasedLeases {
  readonly ballot: Ballot;
  readonly round: number;
}

/** Message between two replicas of a group. Every message is idempotent: the network may lose, repeat or reorder messages. */
export type Message =
  /**
   * Pre-vote: asks whether the receiver would support a campaign with `ballot`. The receiver does not change its state, so an isolated
   * replica cannot disturb the group.
   */
  | { readonly kind: 'pre-vote'; readonly ballot: Ballot }
  /** Answer to the candidate of a pre-vote. `chosenThrough` is the last instance that the answering replica has delivered. */
  | {
      readonly kind: 'pre-vote-reply';
      readonly ballot: Ballot;
      readonly granted: boolean;
      readonly promised: Ballot;
      readonly chosenThrough: Instance;
    }
  /** Phase 1(a): asks the receiver to promise `ballot` for every instance from `firstInstance` on. */
  | {
      readonly kind: 'prepare';
      readonly ballot: Ballot;
      readonly firstInstance: Instance;
      /** Leases that the previous leader gave up. The receiver need not wait until they expire. */
      readonly released?: ReleasedLeases;
    }
  /**
   * Phase 1(b): promises the ballot and lists the sender's votes in pages. `page` counts from 0, and `last` marks the final page.
   *
   * `chosenThrough` is the last instance that the sender has delivered. The list contains only votes for later instances.
   */
  | {
      readonly kind: 'promise';
      readonly ballot: Ballot;
      readonly firstInstance: Instance;
      readonly page: number;
      readonly last: boolean;
      readonly votes: readonly Vote[];
      readonly chosenThrough: Instance;
    }
  /** Rejects `ballot`. The acceptor has already promised the higher ballot `promised`. */
  | { readonly kind: 'nack'; readonly ballot: Ballot; readonly promised: Ballot }
  /** Phase 2(a): asks the receiver to vote for a value in one instance. The leader has delivered every instance up to `chosenThrough`. */
  | {
      readonly kind: 'accept';
      readonly ballot: Ballot;
      readonly instance: Instance;
      readonly value: Value;
      readonly chosenThrough: Instance;
    }
  /** Phase 2(b): confirms that the sender has voted for the value, and that this vote is on disk. */
  | {
      readonly kind: 'accepted';
      readonly ballot: Ballot;
      readonly instance: Instance;
      readonly chosenThrough: Instance;
    }
  /** Announces that the sender is the leader, and that every instance up to `chosenThrough` is chosen. */
  | { readonly kind: 'chosen'; readonly ballot: Ballot; readonly chosenThrough: Instance }
  /** Answers the message `chosen`. The follower has delivered every instance up to `chosenThrough`, so the leader need not send `chosen` again. */
  | { readonly kind: 'chosen-reply'; readonly ballot: Ballot; readonly chosenThrough: Instance }
  /**
   * Read-index round: asks whether the receiver still follows the leader with `ballot`. With `holdUs`, the message also requests a lease of
   * that duration.
   */
  | { readonly kind: 'confirm'; readonly ballot: Ballot; readonly round: number; readonly holdUs?: number }
  /**
   * Reply to `confirm`: the sender has promised no ballot above `ballot`. If `leaseGranted` is set, the sender will also reject other
   * candidates for the requested lease duration, `holdUs`.
   */
  | { readonly kind: 'confirmed'; readonly ballot: Ballot; readonly round: number; readonly leaseGranted?: true }
  /**
   * Asks the receiver to take over as leader. The receiver campaigns immediately, without a pre-vote (TimeoutNow in Raft). The sender has
   * given up all leases that it requested in read-index rounds up to `round`.
   */
  | { readonly kind: 'take-over'; readonly ballot: Ballot; readonly round?: number }
  /** Requests the chosen values from `firstInstance` on. */
  | { readonly kind: 'catch-up'; readonly firstInstance: Instance }
  /** Answers `catch-up` with consecutive chosen values. `chosenThrough` is the last instance that the sender of these values has delivered. */
  | { readonly kind: 'catch-up-reply'; readonly entries: readonly ChosenEntry[]; readonly chosenThrough: Instance }
  /** Reports that the sender has truncated the requested instances. It has no values up to `truncatedThrough`, so the receiver needs a snapshot. */
  | { readonly kind: 'needs-snapshot'; readonly truncatedThrough: Instance };

export interface Envelope {
  readonly to: ReplicaId;
  readonly message: Message;
}
