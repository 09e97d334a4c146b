import type { Ballot, Instance, ReplicaId } from './ballot';
import type { LeaderLease } from './leader-lease';
import { NO_ANSWERS, type Answers, type Members } from './members';
import type { Membership } from './membership';
import type { Message } from './messages';
import type { Messaging, ReplicaLimits } from './options';
import type { Outbox } from './outbox';
import type { Requests } from './requests';

/** Read-index round, in which the leader asks the members to confirm its leadership. `tokens` identifies the reads waiting for it. */
interface Round {
  readonly number: number;
  readonly tokens: readonly number[];
  /** Read index: the last chosen instance at the start of this round. The round's reads must see all instances up to it. */
  readonly instance: Instance;
  /** Members of the group at the start of the read-index round. */
  readonly members: Members;
  confirmations: Answers;
  /** Majority that the leader asked first in this read-index round; undefined if the leader asked all members. */
  asked: Answers | undefined;
  ticks: number;
  /** Duration of the requested lease in microseconds; undefined if the leader requests no lease. */
  readonly holdUs: number | undefined;
}

/**
 * Serves linearizable reads without a log entry. The leader answers a read only after a majority confirms that it is still the leader,
 * meaning that none of those members has promised a higher ballot.
 * Source: Ongaro, "Consensus: Bridging Theory and Practice", §6.4 (Raft's ReadIndex).
 *
 * One confirmation round runs at a time, unless the host allows more. Reads that must wait share the next round. If leases are enabled,
 * a round also requests a lease. While the lease is valid, reads need no round.
 *
 * To save messages, some rounds start by asking only the majority that answered fastest in the previous round. The other members are asked
 * at the next tick. This applies in `thrifty` mode, and to rounds with only `quorum-read` inputs. It never applies to a round that requests
 * a lease.
 */
export class ReadIndex {
  private rounds = 0;
  /** Rounds that have no quorum yet, by number. */
  private readonly open = new Map<number, Round>();
  private openMax = 1;
  /** Whether reads have arrived since the current round was sent. These reads must wait for the next round. */
  private readsMissedRound = false;
  /** Last completed read-index round, used to find the members that answer fastest. Undefined if a tick occurred during that round. */
  private lastConfirmed: Round | undefined;
  /** Whether a follower may wait to catch up with a read that is in progress. */
  servesFollowers = true;

  constructor(
    private readonly ballot: Ballot,
    private readonly membership: Pick<Membership, 'current'>,
    private readonly limits: Pick<ReplicaLimits, 'retransmitTicks'>,
    private readonly requests: Requests,
    private readonly outbox: Outbox,
    private readonly messaging: Messaging,
    /** Lease of this leader. If `undefined`, leases are disabled and a majority confirms every read. */
    private readonly lease?: LeaderLease,
  ) {}

  get inFlight(): boolean {
    return this.open.size > 0;
  }

  /** Notes the wishes of a new read. */
  arrived({ local, roundsMax = 1 }: { readonly local?: boolean; readonly roundsMax?: number }): void {
    // With leases, one round serves the reads that follow it too.
    if (this.lease === undefined) this.openMax = roundsMax;
    if (local !== true) this.servesFollowers = true;
  }

  /**
   * Answers the waiting reads if the leader has a valid lease. Otherwise, the reads wait until a majority confirms the leader.
   * @param leaseAtUs current time; absent if the leader must not use a lease now
   */
  serveReads(chosenThrough: Instance, leaseAtUs?: number): void {
    const renews = this.serveByLease(chosenThrough, leaseAtUs);
    if (!this.requests.hasReads) {
      if (!this.inFlight && !renews) this.servesFollowers = false;
      if (renews && !this.inFlight) this.beginRound(chosenThrough, leaseAtUs);
      return;
    }
    if (this.open.size >= this.openMax) {
      this.readsMissedRound = true;
      return;
    }
    if (this.readsMissedRound) this.outbox.reached('paxos.read-waited-for-next-round');
    this.readsMissedRound = false;
    this.beginRound(chosenThrough, leaseAtUs);
  }

  /**
   * Answers the waiting reads if the lease is valid.
   * @returns true if the leader should renew the lease
   */
  private serveByLease(chosenThrough: Instance, nowUs: number | undefined): boolean {
    if (nowUs === undefined || !this.requests.hasReads) return false;
    const leasedUntilUs = this.lease?.endUs(nowUs);
    if (leasedUntilUs === undefined) return false;
    for (const token of this.requests.takeLeaseReads()) {
      this.outbox.settle({ token, outcome: 'read-ready', instance: chosenThrough, leasedUntilUs });
      this.outbox.reached('paxos.read-by-lease');
    }
    return this.lease?.isAging(nowUs) === true;
  }

  private beginRound(chosenThrough: Instance, leaseAtUs: number | undefined): void {
    const asks = this.lease !== undefined && leaseAtUs !== undefined;
    const members = this.membership.current;
    const thrifty = !asks && (this.messaging === 'thrifty' || this.requests.hasOnlyQuorumReads);
    const round: Round = {
      number: ++this.rounds,
      tokens: this.requests.takeReads(),
      instance: chosenThrough,
      members,
      asked: thrifty ? this.firstAsked(members) : undefined,
      confirmations: NO_ANSWERS,
      ticks: 0,
      holdUs: asks ? this.lease.holdUs : undefined,
    };
    if (asks) this.lease.request(this.rounds, leaseAtUs);
    this.open.set(round.number, round);
    this.send(round);
    this.confirmed(this.membership.current.self, this.rounds); // A leader that had promised a higher ballot would have stepped down.
  }

  /** Returns the quorum that a thrifty round asks first; undefined to ask all members. */
  private firstAsked(members: Members): Answers | undefined {
    return this.lastConfirmed?.members === members ? this.lastConfirmed.confirmations : undefined;
  }

  /**
   * Counts a member's answer to a read-index round.
   * @param leaseGranted whether the member also granted the requested lease
   * @returns true if a majority has now confirmed the round
   */
  confirmed(from: ReplicaId, number: number, leaseGranted = false): boolean {
    if (leaseGranted) this.lease?.granted(from, number); // Also after the round is complete, because the grants may reach their quorum later.
    const round = this.open.get(number);
    if (round === undefined) return false; // An answer to another round proves nothing for these reads.
    round.confirmations = round.members.with(round.confirmations, from);
    if (!round.members.isQuorum(round.confirmations)) return false;
    this.open.delete(number);
    // After a tick, the members were not asked at the same time. The next round asks all members again.
    this.lastConfirmed = round.ticks === 0 ? round : undefined;
    for (const token of round.tokens) this.outbox.settle({ token, outcome: 'read-ready', instance: round.instance });
    return true;
  }

  tick(): void {
    for (const round of this.open.values()) {
      if (++round.ticks % this.limits.retransmitTicks !== 0 && round.asked === undefined) continue;
      round.asked = undefined;
      this.send(round);
    }
  }

  /** Rejects the reads of the open rounds after a loss of leadership. They could otherwise miss a newer leader's writes. */
  rejectAll(): void {
    if (!this.inFlight) return;
    for (const { tokens } of this.open.values())
      for (const token of tokens) this.outbox.settle({ token, outcome: 'not-leader' });
    this.outbox.reached('paxos.reads-rejected');
    this.open.clear();
  }

  /**
   * Releases all leader leases, including those that are requested but not yet granted.
   * @returns the number of the latest read-index round; `undefined` if leases are disabled
   */
  releaseLeases(): number | undefined {
    this.lease?.release();
    return this.lease === undefined ? undefined : this.rounds;
  }

  private send({ number: round, members, asked, confirmations, holdUs }: Round): void {
    const { ballot } = this;
    const message: Message =
      holdUs === undefined ? { kind: 'confirm', ballot, round } : { kind: 'confirm', ballot, round, holdUs };
    for (const to of members.others) {
      if (asked !== undefined && !members.answered(asked, to)) continue;
      if (!members.answered(confirmations, to)) this.outbox.sendNow(to, message);
    }
  }
}
