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
      /** If present, the proposal is rejected unless the replica still leads with this ballot (invariant `proposed-in-its-term`). */
      readonly ballot?: Ballot | undefined;
    }
  /** Asks the replica to propose a new configuration. Exactly one `settled` effect with the same `token` reports the result. */
  | { readonly kind: 'change'; readonly token: number; readonly configuration: Configuration }
  /** Requests a linearizable read. Exactly one `settled` effect with the same `token` reports the result. */
  | { readonly kind: 'read'; readonly token: number }
  /** Same as `read`, but a majority must confirm the leader even if the leader holds a lease. */
  | { readonly kind: 'quorum-read'; readonly token: number }
  /**
   * Asks the leader to transfer leadership to another member. Requests of clients may wait during the transfer. Exactly one `settled`
   * effect with the same `token` reports the result.
   */
  | { readonly kind: 'transfer'; readonly token: number; readonly to: ReplicaId }
  /**
   * Current time of the host's monotonic clock. While `Replica.needsTime` is true, the host must send this input before the other inputs of
   * each event-loop turn.
   */
  | { readonly kind: 'time'; readonly nowUs: number }
  /**
   * Reports that the host's monotonic clock may have stopped for a while, for example because the machine was suspended. A leader then
   * gives up its lease.
   */
  | { readonly kind: 'clock-unreliable' }
  /** One tick of the host's clock. The host sends ticks only while `Replica.needsTicks` is true, so that idle groups cost nothing. */
  | { readonly kind: 'tick' }
  /**
   * Reports that the group may have lost its leader. Either the failure detector no longer reaches the leader's node, or that node no
   * longer claims to lead this group.
   */
  | { readonly kind: 'leader-lost' }
  /** Reports that a peer claims to be the leader of this group. This claim may be out of date. */
  | { readonly kind: 'leader-reported'; readonly ballot: Ballot; readonly chosenThrough: Instance }
  /**
   * Reports that the store has applied all entries up to the instance `flushedThrough`, and that the results are durable. The replica can
   * now remove old instances from memory.
   */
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
  /** Highest fencing ballot (see `fencingBallotOf`) in the log up to this entry. The host saves this ballot in the store. */
  readonly term: Ballot;
}

/** Result of a client's request: a proposal, a read or a leadership transfer. */
export type Settled =
  /** The proposal was chosen at `instance`. The host receives the value together with this result, or earlier. */
  | { readonly token: number; readonly outcome: 'chosen'; readonly instance: Instance }
  /**
   * The host may answer the read once it has applied every entry up to `instance`.
   *
   * If `leasedUntilUs` is present, the read is safe only until that time on the host's monotonic clock. The host must check the clock just
   * before it answers. If the time has passed, the host requests the read again (invariant `lease-checked-at-the-answer`).
   */
  | {
      readonly token: number;
      readonly outcome: 'read-ready';
      readonly instance: Instance;
      readonly leasedUntilUs?: number;
    }
  /** The request was rejected. It has no effect, now or later. */
  | { readonly token: number; readonly outcome: 'not-leader' | 'overloaded' }
  /**
   * The configuration change was rejected and has no effect. It was not a valid next configuration, or it would have blocked other
   * proposals for too long.
   */
  | { readonly token: number; readonly outcome: 'conflict' }
  /**
   * The target of the leadership transfer has started an election, and this replica has stepped down. If the target is this replica itself,
   * the transfer succeeds as a no-op.
   */
  | { readonly token: number; readonly outcome: 'transferred' }
  /** The leadership transfer failed. Either this replica still leads after the deadline, or a member other than the requested one took over. */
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
  /** Messages that the host can send before the records in `persist` are durable. */
  readonly sendNow: readonly Envelope[];
  readonly persist: readonly ReplicaRecord[];
  /** Messages that must wait until `persist` is durable: promises, votes, and the prepare message of a new ballot. */
  readonly send: readonly Envelope[];
  /**
   * Chosen values that the host must apply now, in log order and without gaps. Their records are already on this replica's disk, so the
   * store never gets ahead of the log (invariant `applied-is-logged`).
   */
  readonly chosen: readonly Delivery[];
  readonly settled: readonly Settled[];
  /**
   * Peers that can provide a snapshot. The host must install a snapshot from one of these peers, and then send the input
   * `snapshot-installed`. Until then, the replica repeats this effect.
   */
  readonly needsSnapshot: readonly ReplicaId[];
  /** Rare states that the replica reached in this step. The simulation counts them to measure its coverage. */
  readonly reached: readonly RareState[];
}
