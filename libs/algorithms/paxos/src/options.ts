import type { ReplicaId } from './ballot';
import type { Configuration } from './configuration';

/** Limits and timeouts of a replica. Timeouts are counted in ticks. The host chooses the length of a tick, usually tens of milliseconds. */
export interface ReplicaLimits {
  /**
   * Pipeline depth: maximum number of proposed but undelivered instances at a leader. A low value limits throughput, especially on a slow
   * network.
   */
  readonly windowInstances: number;
  /** Maximum number of waiting proposals. The same limit applies to waiting reads. Further requests get the outcome `overloaded`. */
  readonly queueMax: number;
  /** Number of ticks after which an unanswered message is sent again. This time should be longer than a slow network round trip. */
  readonly retransmitTicks: number;
  /** Election timeout in ticks. A candidate or leader gives up if no majority answers within this time. */
  readonly electionTicks: number;
  /** Page size limit for sending votes or chosen entries, in bytes of payload. An oversized value gets its own page. */
  readonly pageBytes: number;
  /** Maximum number of old instances that a replica keeps in memory for peers that are behind. Peers that are further behind need a snapshot. */
  readonly tailInstances: number;
  /** Size limit for the in-memory tail of the log, in bytes. Lagging peers catch up from this tail. */
  readonly tailBytes: number;
  /**
   * Approximate memory limit for a lagging replica's votes, in bytes. At the limit, the replica stops voting until it catches up. Set it
   * above the write volume expected during a snapshot transfer.
   */
  readonly behindBytes: number;
}

/** Durations of a leader's lease. `leaseTerms` computes safe values. */
export interface LeaseTerms {
  /** Duration of a lease at the acceptor, in microseconds on its own clock. The acceptor rejects other candidates during this period. */
  readonly holdUs: number;
  /** Lease duration on the leader, in microseconds, counted from when it sends the lease request. */
  readonly termUs: number;
}

/**
 * Trade-off between low latency and few messages (decision 0034).
 * - `eager`: the leader announces chosen values at once, and asks all members to confirm a read.
 * - `thrifty`: the leader delays announcements until its next accept, follower's read or tick, and asks only a majority to confirm a read. An
 * announcement or a read can then take one tick longer.
 */
export type Messaging = 'eager' | 'thrifty';

export interface ReplicaOptions extends Partial<ReplicaLimits> {
  readonly self: ReplicaId;
  /** Initial members of the group. They are the same on every replica. */
  readonly members: readonly ReplicaId[];
  /** Group configuration as of the last applied entry. It must include this replica. Defaults to the initial members. */
  readonly configuration?: Configuration | undefined;
  /** Whether this replica is still joining the group: it has not yet applied the log entry for `configuration`. */
  readonly joining?: boolean | undefined;
  /** Duration of leader leases. If `undefined`, leases are disabled and a majority confirms every read. */
  readonly leases?: LeaseTerms | undefined;
  /** Default: `eager`. */
  readonly messaging?: Messaging | undefined;
}

/** Number of election timeouts for which a leader or a candidate waits for disks that are all slow. Phase 1 can take four syncs in a row. */
export const DISK_PATIENCE = 30;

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
