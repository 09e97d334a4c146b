/** Id of a replica in one group. An id is never reused, not even after its replica was removed. */
export type ReplicaId = number;

/** Position in a group's log. Instance 0 is the initial configuration. Commands start at instance 1. */
export type Instance = number;

/** Ballot number. Ballots are ordered by round, then by replica id. Each ballot belongs to one replica (Lamport, "Paxos Made Simple", §2.2). */
export interface Ballot {
  /** Round of the ballot. A replica uses a new round for each campaign, even after a restart. Only `NO_BALLOT` has round 0. */
  readonly round: number;
  readonly replica: ReplicaId;
}

/** Sentinel for "no ballot yet", lower than every real ballot. */
export const NO_BALLOT: Ballot = { round: 0, replica: 0 };

/**
 * Orders two ballots.
 * @returns a negative number if `a` is lower than `b`, 0 if both are equal, a positive number if `a` is higher
 */
export function compareBallots(a: Ballot, b: Ballot): number {
  return a.round - b.round || a.replica - b.replica;
}

/** Formats a ballot for logs and traces: `4.2` is round 4 of replica 2. */
export function formatBallot(ballot: Ballot): string {
  return `${ballot.round}.${ballot.replica}`;
}
