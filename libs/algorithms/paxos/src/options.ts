import type { ReplicaId } from './ballot';
import type { Configuration } from './configuration';

/** Limits and timeouts of a replica. Timeouts are counted in ticks. The host chooses the length of a tick, usually tens of milliseconds. */
export interface ReplicaLimits {
  /**
   * Maximum number of instances that a leader has proposed and not yet delivered. A low number limits the throughput, especially on a slow
   * network.
   */
  readonly windowInstances: number;
  /** Maximum number of waiting proposals. The same limit applies to waiting reads. Further requests get the outcome `overloaded`. */
  readonly queueMax: number;
  /** Number of ticks after which an unanswered message is sent again. This time should be longer than a slow network round trip. */
  readonly retransmitTicks: number;
  /** Election timeout in ticks. A candidate or leader gives up if no majority answers within this time. */
  readonly electionTicks: number;
  /** Maximum size in bytes of the values in one page of votes or chosen entries. A larger value gets a page of its own. */
  readonly pageBytes: number;
  /** Maximum number of old instances that a replica keeps in memory for peers that are behind. Peers that are further behind need a snapshot. */
  readonly tailInstances: number;
  /** Maximum size in bytes of the old values that a replica keeps in memory for peers that are behind. */
  readonly tailBytes: number;
  /**
   * Approximate memory limit for the votes of a lagging replica, in bytes. At the limit, the replica stops voting until it has caught up.
   * The limit should exceed the amount of data that clients write during a snapshot transfer.
   */
  readonly behindBytes: number;
}

/** Durations of a leader's lease. `leaseTerms` computes safe values. */
export interface LeaseTerms {
  /** Time for which an acceptor rejects other candidates after it grants a lease. Measured on the acceptor's clock, in microseconds. */
  readonly holdUs: number;
  /** Time for which a leader uses its lease after it sends the request. Measured on the leader's clock, in microseconds. */
  readonly termUs: number;
}

/**
 * Choice between low delay and few messages (decision 0034). An `eager` leader announces chosen values at once, and asks all members to
 * confirm a read. A `thrifty` leader announces with its next accept, read or tick, and asks only a majority. Each saving can cost one tick.
 */
export type Messaging = 'eager' | 'thrifty';

export interface ReplicaOptions extends Partial<ReplicaLimits> {
  readonly self: ReplicaId;
  /** Initial members of the group. They are the same on every replica. */
  readonly members: readonly ReplicaId[];
  /** Configuration after the last entry that the store has applied. It must contain this replica. Default: the initial members. */
  readonly configuration?: Configuration | undefined;
  /** Whether this replica is new in the group and has not yet applied the log entry that contains `configuration`. */
  readonly joining?: boolean | undefined;
  /** Duration of leader leases. If `undefined`, leases are disabled and a majority confirms every read. */
  readonly leases?: LeaseTerms | undefined;
  /** Default: `eager`. */
  readonly messaging?: Messaging | undefined;
}

export const DEFAULT_LIMITS: ReplicaLimits = {
  windowInstances: 64,
  queueMax: 1_024,
  retransmitTicks: 5,
  electionTicks: 20,
  pageBytes: 256 << 10,
  tailInstances: 10_000,
  tailBytes: 16 << 20,
  behindBytes: 256 << 20,
};
