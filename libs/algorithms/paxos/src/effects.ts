import type { Ballot, Instance, ReplicaId } from './ballot';
import type { ChosenEntry, Envelope, Message, Value } from './messages';
import type { Configuration } from './configuration';
import type { RareState } from './rare-states';
import type { ReplicaRecord } from './records';

/** Input of a replica's state machine. A replica reads no clock and draws no random numbers: the host sends the time and chooses random delays. */
export type Input =
  | { readonly kind: 'receive'; readonly from: ReplicaId; readonly message: Message }
  /** Asks the replica to propose a batch of commands. Exactly one `settled` effect with the same `token` reports the result. */
  | {
      readonly kind: 'propose';
      readonly token: number;
      readonly value: Value;
      /**
       * Expected ballot of the leader; optional. The replica accepts the proposal only while it leads with this ballot (invariant
       * `proposed-in-its-term`).
       */
      readonly ballot?: Ballot | undefined;
    }
  /** Asks the replica to propose a new configuration. Exactly one `settled` effect with the same `token` reports the result. */
  | { readonly kind: 'change'; readonly token: number; readonly configuration: Configuration }
  /**
   * Requests a linearizable read. Exactly one `settled` effect with the same `token` reports the result. A read is `local` if no
   * follower waits to catch up with it. `roundsMax` is the number of confirmation rounds that may be in flight, by default 1.
   */
  | { readonly kind: 'read'; readonly token: number; readonly local?: boolean; readonly roundsMax?: number }
  /** Same as `read`, but a majority must confirm the leader even if the leader holds a lease. */
  | { readonly kind: 'quorum-read'; readonly token: number }
  /**
   * Asks the leader to transfer leadership to another member. Requests of clients may wait during the transfer. Exactly one `settled`
   * effect with the same `token` reports the result.
   */
  | { readonly kind: 'transfer'; readonly token: number; readonly to: ReplicaId }
  /** Asks the leader to step down without a successor. Its open proposals end as `unknown`. */
  | { readonly kind: 'resign' }
  /** Reading of the monotonic clock. While `Replica.needsTime` is true, the host must send this input first in each event-loop turn. */
  | { readonly kind: 'time'; readonly nowUs: number }
  /** Notice that the monotonic clock may have paused, for example while the machine was suspended. A leader responds by giving up its lease. */
  | { readonly kind: 'clock-unreliable' }
  /** One tick of the host's clock. The host sends ticks only while `Replica.needsTicks` is true, so that idle groups cost nothing. */
  | { readonly kind: 'tick' }
  /** Hint that the group may have lost its leader. The leader's node is unreachable, or no longer claims leadership. */
  | { readonly kind: 'leader-lost' }
  /** Notice that a peer claims to be the leader of this group. The claim may be out of date. */
  | { readonly kind: 'leader-reported'; readonly ballot: Ballot; readonly chosenThrough: Instance }
  /** Notice that the store has applied and flushed all entries up to `flushedThrough`. The replica may now drop old instances from memory. */
  | { readonly kind: 'truncate'; readonly flushedThrough: Instance }
  /**
   * Reports that the store has installed a snapshot of all instances up to `through`. The host must install the snapshot and send this
   * input in the same event-loop turn. The next `chosen` effect starts after `through`.
   */
  | {
      readonly kind: 'snapshot-installed';
      readonly through: Instance;
      readonly term: Ballot;
      readonly configuration: Configuration;
    };

/** Chosen log entry in the form that the host applies to its state machine. */
export interface Delivery extends ChosenEntry {
  /** Commands for the state machine. The list can be empty, for example for a configuration change. */
  readonly commands: readonly Uint8Array[];
  /**
   * Highest fencing ballot in the log up to this entry. A value's fencing ballot is the ballot that first proposed it. The host saves this
   * field in the store.
   */
  readonly term: Ballot;
}

/** Result of a client's request: a proposal, a read or a leadership transfer. */
export type Settled =
  /** The proposal was chosen at `instance`. The chosen value is delivered to the host before or together with this result. */
  | { readonly token: number; readonly outcome: 'chosen'; readonly instance: Instance }
  /**
   * The host may answer the read once it has applied every entry up to `instance`.
   *
   * A lease-based read expires at `leasedUntilUs`. The host must check its monotonic clock just before answering, and resubmit an expired
   * read (invariant `lease-checked-at-the-answer`).
   */
  | {
      readonly token: number;
      readonly outcome: 'read-ready';
      readonly instance: Instance;
      readonly leasedUntilUs?: number;
    }
  /** The request was rejected and will never take effect. */
  | { readonly token: number; readonly outcome: 'not-leader' | 'overloaded' }
  /** The configuration change was rejected and has no effect. It was invalid, or would have blocked other proposals for too long. */
  | { readonly token: number; readonly outcome: 'conflict' }
  /**
   * The leadership transfer succeeded: the target has started an election, and this replica has stepped down. If the target is the leader
   * itself, the transfer succeeds without doing anything.
   */
  | { readonly token: number; readonly outcome: 'transferred' }
  /** The leadership transfer timed out or elected the wrong member. */
  | { readonly token: number; readonly outcome: 'not-transferred' }
  /**
   * The result of the proposal is unknown. This replica lost leadership after it had sent the proposal to acceptors, so the value may still
   * be chosen. Reads never have this outcome.
   */
  | { readonly token: number; readonly outcome: 'unknown' };

/**
 * Work for the host after one step, in this order:
 * 1. Send the messages in `sendNow`.
 * 2. Make the records in `persist`, and those of all earlier steps, durable.
 * 3. Send the messages in `send`.
 *
 * The host must never drop a message that the replica sends to itself.
 */
export interface Effects {
  /** Messages that the host may send immediately, without waiting for a disk sync. */
  readonly sendNow: readonly Envelope[];
  readonly persist: readonly ReplicaRecord[];
  /** Messages to send only after this step's log records are durable: promises, votes, and the prepare message of a new ballot. */
  readonly send: readonly Envelope[];
  /**
   * Chosen values that the host must apply now, in log order and without gaps. Their records are already on this replica's disk, so the
   * store never gets ahead of the log (invariant `applied-is-logged`).
   */
  readonly chosen: readonly Delivery[];
  readonly settled: readonly Settled[];
  /**
   * Peers from which the host must fetch a snapshot; any one will do. The replica repeats this effect until the host reports
   * `snapshot-installed`.
   */
  readonly needsSnapshot: readonly ReplicaId[];
  /** Rare states that the replica reached in this step. The simulation counts them to measure its coverage. */
  readonly reached: readonly RareState[];
}
