import type { Ballot, Instance, ReplicaId } from './ballot';
import type { PackedValue } from './packed-value';

/** Value of one instance: a list of commands. An empty list is a no-op. A new leader proposes no-ops to fill gaps in the log. */
export type Value = readonly Uint8Array[] | PackedValue;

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

/**
 * Leases that the old leader gave up for a leadership transfer. They are identified by that leader's ballot and its latest read-index
 * round.
 */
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
  /** Reply to a pre-vote request. `chosenThrough` is the responder's last delivered instance. */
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
      /** Leader leases released by the previous leader. The receiver can treat them as expired. */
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
  /**
   * Acknowledgement of a `chosen` message; it stops the leader's retransmissions. The follower has delivered all instances up to
   * `chosenThrough`.
   */
  | { readonly kind: 'chosen-reply'; readonly ballot: Ballot; readonly chosenThrough: Instance }
  /**
   * Leadership check for a read-index round: asks whether the receiver still follows `ballot`. If `holdUs` is set, the message also
   * requests a lease of that duration.
   */
  | { readonly kind: 'confirm'; readonly ballot: Ballot; readonly round: number; readonly holdUs?: number }
  /**
   * Reply to `confirm`: the sender has promised no ballot above `ballot`. If `leaseGranted` is set, the sender will also reject other
   * candidates for the requested lease duration, `holdUs`.
   */
  | { readonly kind: 'confirmed'; readonly ballot: Ballot; readonly round: number; readonly leaseGranted?: true }
  /**
   * Leadership transfer request (TimeoutNow in Raft). The receiver starts an election immediately, without a pre-vote.
   * The sender releases all leader leases that it obtained up to `round`, its latest read-index round.
   */
  | { readonly kind: 'take-over'; readonly ballot: Ballot; readonly round?: number }
  /** Requests the chosen values from `firstInstance` on. */
  | { readonly kind: 'catch-up'; readonly firstInstance: Instance }
  /** Reply to `catch-up`, with consecutive chosen values. `chosenThrough` is the responder's last delivered instance. */
  | { readonly kind: 'catch-up-reply'; readonly entries: readonly ChosenEntry[]; readonly chosenThrough: Instance }
  /**
   * Reply that the requested instances are no longer available. The sender has truncated its log through `truncatedThrough`, so the
   * receiver needs a snapshot.
   */
  | { readonly kind: 'needs-snapshot'; readonly truncatedThrough: Instance };

export interface Envelope {
  readonly to: ReplicaId;
  readonly message: Message;
}
