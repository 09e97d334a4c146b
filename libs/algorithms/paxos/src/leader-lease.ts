import { invariant } from '@synod/invariant';
import type { ReplicaId } from './ballot';
import { NO_ANSWERS, type Answers, type Members } from './members';
import type { Membership } from './membership';
import type { LeaseTerms } from './options';

const PPM = 1_000_000;

/** Read-index round that also asks the members for a lease. */
interface LeaseRequest {
  readonly round: number;
  readonly sentAtUs: number;
  /** Members of the group when the leader sent the request. */
  readonly members: Members;
  readonly version: number;
  grants: Answers;
}

/**
 * Computes `termUs`, the time for which a leader may rely on its lease.
 * After granting a lease, an acceptor rejects other candidates for `holdUs`. The leader's lease must expire before that period ends, even
 * if clocks drift (invariant `lease-within-the-hold`).
 * With a maximum drift of ε, the lease lasts at most `termUs` / (1 − ε) in real time. The acceptor waits at least `holdUs` / (1 + ε).
 * @param holdUs time for which an acceptor rejects other candidates, in microseconds
 * @param maxClockDriftPpm maximum drift of any clock in the group, in parts per million
 */
export function leaseTerms(holdUs: number, maxClockDriftPpm: number): LeaseTerms {
  invariant(maxClockDriftPpm >= 0 && maxClockDriftPpm < PPM, 'lease-within-the-hold', () => `${maxClockDriftPpm} ppm`);
  return { holdUs, termUs: Math.floor((holdUs * (PPM - maxClockDriftPpm)) / (PPM + maxClockDriftPpm)) };
}

/**
 * Lease of a leader. While the lease is valid, no other leader can exist, so the leader answers reads without asking other members.
 * Source: Gray & Cheriton, "Leases", SOSP 1989, §2 and §5 (clock errors); Chandra, Griesemer & Redstone, "Paxos Made Live", PODC 2007, §5.2
 * (leases of a Multi-Paxos leader).
 * Differs from "Paxos Made Live": the leader requests leases in read-index rounds, not through the log.
 *
 * A lease starts when the leader requests it, and ends `termUs` later on the leader's monotonic clock. An acceptor that grants the lease
 * rejects other candidates for `holdUs` after its answer (`LeaseGrants`).
 *
 * A lease always ends before another leader can appear (invariant `lease-outlives-no-leader`):
 * - Another leader needs promises from a quorum. This quorum shares a member with the quorum that granted the lease.
 * - The shared member rejects other candidates until `holdUs` has passed. By then, the lease has ended.
 * - If the shared member is the leader itself, it steps down when it promises the higher ballot.
 * - After several configuration changes, the two quorums may share no member. So every configuration change ends the lease (decision 0010).
 */
export class LeaderLease {
  private held: { readonly untilUs: number; readonly version: number } | undefined;
  private requested: LeaseRequest | undefined;

  constructor(
    private readonly terms: LeaseTerms,
    private readonly membership: Pick<Membership, 'current' | 'version'>,
  ) {}

  /** Duration of the lease at an acceptor, in microseconds. The acceptor rejects other candidates for this long after a grant. */
  get holdUs(): number {
    return this.terms.holdUs;
  }

  /** Returns the time at which the lease ends. Returns `undefined` if no lease is valid at `nowUs`. */
  endUs(nowUs: number): number | undefined {
    const { held } = this;
    if (held === undefined || held.version !== this.membership.version) return undefined;
    return nowUs < held.untilUs ? held.untilUs : undefined;
  }

  /** Reports whether the lease is due for renewal: less than half of its duration remains. */
  isAging(nowUs: number): boolean {
    const endUs = this.endUs(nowUs);
    return endUs !== undefined && endUs - nowUs < this.terms.termUs / 2;
  }

  /** Registers the leader's lease request for the read-index round `round`. */
  request(round: number, nowUs: number): void {
    const { current: members, version } = this.membership;
    this.requested = { round, sentAtUs: nowUs, members, version, grants: NO_ANSWERS };
    this.granted(members.self, round);
  }

  /** Records that a member has granted the lease requested in `round`. The lease becomes valid once a quorum has granted it. */
  granted(from: ReplicaId, round: number): void {
    const { requested } = this;
    if (requested?.round !== round) return;
    requested.grants = requested.members.with(requested.grants, from);
    if (!requested.members.isQuorum(requested.grants)) return;
    this.held = { untilUs: requested.sentAtUs + this.terms.termUs, version: requested.version };
    this.requested = undefined;
  }

  /** Gives up the current lease and abandons any pending lease request. */
  release(): void {
    this.held = this.requested = undefined;
  }
}
