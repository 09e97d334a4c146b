/** States that are rare in a healthy group. `Effects.reached` reports them. A simulation must reach each of them at least once. */
export const RARE_STATES = [
  /** Phase 1 found a vote, so the new leader had to propose the value of that vote again. */
  'paxos.vote-carried',
  /** Phase 1 found a gap: an instance without a vote, followed by an instance with a vote. The new leader proposed a no-op for the gap. */
  'paxos.hole-filled',
  /** A replica ignored commands of a deposed leader. */
  'paxos.value-fenced',
  /** A phase 1 promise was split across several messages. */
  'paxos.promise-paged',
  /** A new leader had delivered fewer instances than another member of its phase 1 quorum. */
  'paxos.leader-behind-its-quorum',
  /** A candidate gave up, because another replica had a higher ballot. */
  'paxos.candidate-preempted',
  /** A leader stepped down, because another replica had a higher ballot. */
  'paxos.leader-preempted',
  /** A leader stepped down because no majority answered. */
  'paxos.check-quorum-failed',
  /** A leader stepped down because its own vote did not reach its disk in time. */
  'paxos.disk-stuck',
  /** A replica rejected a pre-vote, because it still follows a leader. */
  'paxos.pre-vote-rejected',
  /** A leader repeated an accept message that had not been answered. */
  'paxos.accept-resent',
  /** A read arrived during a read-index round and waited for the next one. */
  'paxos.read-waited-for-next-round',
  /** A leader answered reads without asking other members, because it had a lease. Possible only if leases are enabled. */
  'paxos.read-by-lease',
  /** A replica delayed its Paxos promise or its campaign because a leader lease was still in force. */
  'paxos.promise-held-back',
  /** Waiting reads were rejected because the replica lost leadership. */
  'paxos.reads-rejected',
  /** A proposal had to wait in the queue of the leader. */
  'paxos.proposal-queued',
  /** A leader announced an instance as chosen, but the receiving replica had voted in a different ballot. */
  'paxos.vote-not-of-announcer',
  /** A replica learned chosen values from a peer by catch-up. */
  'paxos.caught-up',
  /** A replica started an election because of a leadership transfer. */
  'paxos.took-over',
  /** A leadership transfer timed out, and the old leader continued. */
  'paxos.transfer-timed-out',
  /** A configuration change was chosen. */
  'paxos.configuration-changed',
  /** A configuration change waited for earlier proposals, or later proposals waited for the change. */
  'paxos.change-waited',
  /** A voter's removal was delayed until the remaining voters had caught up. */
  'paxos.removal-waited',
  /** A leader proposed the configuration that ends a joint configuration. */
  'paxos.joint-left',
  /** A replica became the leader while the configuration was joint. */
  'paxos.elected-in-joint',
  /** A candidate or leader ran phase 1 again because the configuration had changed. */
  'paxos.prepared-again',
  /** A leader removed itself from the group. */
  'paxos.leader-removed',
  /** A leader rejected an invalid configuration change. */
  'paxos.change-conflict',
  /** The leader announced an instance as chosen before this replica's own vote was on disk. */
  'paxos.chosen-before-synced',
  /** A replica removed old instances from its memory. */
  'paxos.log-truncated',
  /** A replica needed values that a peer had truncated. */
  'paxos.snapshot-needed',
  /** A replica caught up by installing a peer's snapshot. */
  'paxos.snapshot-installed',
  /** A replica asked for the leader's snapshot, because the group had marked its state as wrong. */
  'paxos.rebuild-requested',
  /** An accept message arrived for an instance that the acceptor had already truncated. */
  'paxos.accept-below-truncation',
  /** A lagging replica stopped voting because its stored votes had reached the size limit. */
  'paxos.vote-withheld',
] as const;

export type RareState = (typeof RARE_STATES)[number];
