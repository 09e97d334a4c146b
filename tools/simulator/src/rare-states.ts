import { RARE_STATES as PAXOS_STATES } from '@synod/paxos';

/** Rare states that the whole-cluster simulation must reach at least once. */
export const CLUSTER_STATES: readonly string[] = [
  'paxos.vote-carried',
  'paxos.leader-behind-its-quorum',
  'paxos.candidate-preempted',
  'paxos.leader-preempted',
  'paxos.check-quorum-failed',
  'paxos.pre-vote-rejected',
  'paxos.accept-resent',
  'paxos.read-waited-for-next-round',
  'paxos.reads-rejected',
  'paxos.proposal-queued',
  'paxos.caught-up',
  'paxos.log-truncated',
  'paxos.snapshot-needed',
  'paxos.snapshot-installed',
  'read-met-latch',
  'read-met-intent',
  'older-waited',
  'younger-died',
  'outcome-decided-by-asking',
  'decide-answer-lost',
];

/** Rare states that the simulations of the store must reach. */
export const STORE_STATES: readonly string[] = [
  'paxos.took-over',
  'phantom-detected',
  'queued-behind-older',
  'second-coordinator-answered',
  'follower-answered',
  'mutation-waited',
  'write-stamped-again',
  'backlog-full',
  'late-copy-sent',
  'answer-lost',
  'session-expired',
  'session-superseded',
  'token-renewed',
];

/** Rare states that the simulations with changing storage nodes must reach. */
export const ELASTIC_STATES: readonly string[] = [
  'operator-join',
  'operator-drain',
  'operator-undrain',
  'operator-lose-disk',
  'operator-lose-node',
  'operator-restart',
  'operator-pause',
  'operator-shrink',
  'moves-counted',
  'move-interrupted',
  'replacement-lost',
  'node-is-a-member-twice',
  'paxos.snapshot-installed',
  'paxos.prepared-again',
  'paxos.joint-left',
  'paxos.elected-in-joint',
  'digests-equal',
  'versions-collected',
  'records-collected',
];

/** Rare states that the simulations of the consensus service must reach. */
export const CONSENSUS_STATES: readonly string[] = [
  // Excluded: promises of more than one page, and votes that do not fit into a message. They need values so large that
  // every run would be slow. The simulation in libs/algorithms/paxos covers them.
  // Only shards rebuild a voter in place, and only they pass through joint configurations often enough to lose a leader there.
  ...PAXOS_STATES.filter(
    (state) =>
      !['paxos.promise-paged', 'paxos.vote-withheld', 'paxos.rebuild-requested', 'paxos.elected-in-joint'].includes(
        state,
      ),
  ),
  'member-add',
  'member-promote',
  'member-remove',
  'leader-removal-asked',
  'removed-member-stopped',
  'blank-disk-recovered',
  'corruption-detected',
  'member-found-damaged-block',
  'corrupt-disk-recovered',
  'lease-checkpointed',
  'lease-expired',
  'leader-frozen',
  'lock-granted',
  'history-compacted',
  'compacted-read-rejected',
  'compacted-watch-rejected',
  'old-quorum-campaigned',
  'disk-failed',
  'failed-sync-marked-clean',
  'put-rejected-without-space',
  'deleted-without-space',
  'compacted-without-space',
  'put-accepted-after-full-disk',
  'alarm-of-absent-member-ended',
];
