import { invariant } from '@synod/invariant';
import type { Acceptor } from './acceptor';
import { compareBallots, type Ballot, type Instance, type ReplicaId } from './ballot';
import { LeadershipTransfer, takeOverMessage } from './leadership-transfer';
import { LeaderLease } from './leader-lease';
import type { Learner } from './learner';
import { afterJoint, changeIn, changeTo, mayFollow, voters } from './configuration';
import { withFencingBallot } from './fencing';
import { NO_ANSWERS, type Answers, type Members } from './members';
import type { Membership } from './membership';
import type { Message, Value } from './messages';
import { DISK_PATIENCE, type LeaseTerms, type Messaging, type ReplicaLimits } from './options';
import type { Outbox } from './outbox';
import { RetryTimer } from './retry-timer';
import type { PhaseOneResult } from './phase-one';
import { ReadIndex } from './read-index';
import type { Requests, WaitingProposal } from './requests';
import { NO_OP, valueBytes } from './value';

/** Components of the replica that `Leadership` uses. */
export interface LeaderParts {
  readonly membership: Membership;
  readonly acceptor: Acceptor;
  readonly learner: Learner;
  readonly requests: Requests;
  readonly limits: ReplicaLimits;
  readonly outbox: Outbox;
  /** Duration of leader leases. If `undefined`, leases are disabled and a majority confirms every read. */
  readonly leases: LeaseTerms | undefined;
  readonly messaging: Messaging;
}

/** Pending proposal of this leader, kept until its value is delivered. */
interface Proposal {
  readonly value: Value;
  /** Token that identifies the client's request. Undefined for the leader's no-ops and for values recovered in phase 1. */
  readonly token: number | undefined;
  /** Members whose votes count towards this proposal's quorum. */
  readonly members: Members;
  votes: Answers;
  ticks: number;
  /** Number of those ticks at which the proposal had no quorum. */
  unchosenTicks: number;
}

/** Round of the `confirm` by which a leader asks who is reachable. The rounds of reads begin at 1. */
const PROBE_ROUND = 0;
const LARGE_VALUE_BYTES = 128 << 10;
/**
 * Multiplier for the retransmission timeout of large values. With the default limits, one retransmission still fits within the election
 * timeout.
 */
const LARGE_VALUE_PATIENCE = 3;

/**
 * Leader with one ballot. It runs phase 2 for many instances at the same time.
 * Source: Lamport, "Paxos Made Simple", §2.2 phase 2, and §3.
 *
 * A leader proposes values in this order:
 * 1. the values that phase 1 found (P2c), and no-ops to fill gaps in the log;
 * 2. an empty value, which marks the start of this leader;
 * 3. the values of clients.
 *
 * Fencing: a leader adds its ballot to its empty value and to the values of clients. Commands have no effect if an earlier value in the log
 * contains a higher ballot (decision 0014).
 *
 * A configuration change waits until all earlier instances are delivered. Later instances wait for the change (invariant
 * `change-is-a-barrier`). After some changes, the replica must run phase 1 again; see `isPrepared`.
 *
 * The leader ends a joint configuration by itself, even if an earlier leader began it; see `leaveJoint`.
 */
export class Leadership {
  readonly kind = 'leading';
  private readonly proposals = new Map<Instance, Proposal>();
  /**
   * Next instance for a proposal. It only increases, so this leader never proposes two values for one instance (invariant
   * `one-value-per-ballot`).
   */
  private next: Instance;
  /** Commit index: this leader knows that all instances up to this one are chosen. */
  private quorumThrough: Instance;
  private settledThrough: Instance;
  /** Last chosen instance that this leader has announced to all members. -1 before the first announcement. */
  private announcedThrough: Instance = -1;
  /**
   * Last instance that the leader must announce as soon as it is chosen. Announcements of later instances may be delayed to save messages.
   */
  private urgentThrough: Instance;
  private readonly progress = new Map<ReplicaId, Instance>();
  readonly reads: ReadIndex;
  private readonly retryTimer: RetryTimer;
  /** Members that have answered the latest probe. */
  private reachable = NO_ANSWERS;
  /** Leadership transfer in progress. New client proposals wait until the transfer ends. */
  private pendingTransfer: LeadershipTransfer | undefined;
  /** Instance of the configuration change that is proposed but not yet delivered. */
  private changeAt: Instance | undefined;
  /**
   * Highest configuration version for which this leader's phase 1 is valid.
   * It starts as the version under which the leader was elected, and increases only when this leader itself proposes a change.
   */
  private preparedVersion: number;
  private readonly floor: Instance;
  /** Age of the pending request to remove a voter, in ticks. */
  private removalTicks = 0;
  /** Time for which this leader has tried to leave the current joint configuration, in ticks. */
  private jointTicks = 0;
  /** First log instance available for this leader's own proposals. */
  private readonly firstOwnInstance: Instance;

  constructor(
    readonly ballot: Ballot,
    private readonly found: PhaseOneResult,
    private readonly parts: LeaderParts,
  ) {
    const { learner, membership, limits, requests, outbox, leases } = parts;
    // This replica may have learned more chosen values since it sent its own promise.
    const floor = (this.floor = Math.max(found.floor, learner.knownThrough));
    this.preparedVersion = membership.version;
    this.next = floor + 1;
    this.firstOwnInstance = Math.max(floor, found.lastFound) + 1;
    this.quorumThrough = floor;
    this.urgentThrough = this.firstOwnInstance;
    this.settledThrough = learner.chosenThrough;
    const lease = leases && new LeaderLease(leases, membership);
    this.reads = new ReadIndex(ballot, membership, limits, requests, outbox, parts.messaging, lease);
    this.retryTimer = new RetryTimer(limits);
    this.reportRareStates(floor);
  }

  /**
   * Whether this leader has finished recovery and may serve clients (invariant `serves-after-recovery`). Recovery is finished once the
   * leader has delivered all values found in phase 1 and its own initial no-op.
   */
  get recovered(): boolean {
    return this.parts.learner.chosenThrough >= this.firstOwnInstance;
  }

  /** Last instance that this leader may fetch from peers during catch-up. Later instances may hold values from a newer leader. */
  get catchUpThrough(): Instance {
    return this.found.floor;
  }

  /**
   * Whether this leader's phase 1 is still valid. The leader may propose values only while this is true. It becomes false when the leader
   * discovers a membership change made by an earlier leader, and phase 1 must then run again (decision 0010).
   */
  get isPrepared(): boolean {
    return this.parts.membership.version <= this.preparedVersion;
  }

  get needsTicks(): boolean {
    const { requests, membership } = this.parts;
    return (
      membership.current.isJoint ||
      this.pendingTransfer !== undefined ||
      this.awaitsMajority ||
      requests.hasProposals ||
      requests.hasReads ||
      membership.current.others.some((id) => this.lags(id))
    );
  }

  /** Phase 2(b): counts the vote of a member. The leader's own vote counts only once it is on disk (invariant `own-vote-after-sync`). */
  accepted(from: ReplicaId, { instance, chosenThrough }: Extract<Message, { kind: 'accepted' }>): void {
    const { membership, acceptor } = this.parts;
    this.progress.set(from, chosenThrough);
    const proposal = this.proposals.get(instance);
    if (proposal === undefined) return;
    invariant(from !== membership.current.self || acceptor.voteAt(instance)?.synced === true, 'own-vote-after-sync');
    proposal.votes = proposal.members.with(proposal.votes, from);
    this.countQuorums();
  }

  /** Tells the learner how far all instances are chosen. */
  private countQuorums(): void {
    const { learner } = this.parts;
    this.quorumThrough = Math.max(this.quorumThrough, learner.knownThrough);
    while (this.hasQuorum(this.quorumThrough + 1)) {
      this.quorumThrough++;
      this.retryTimer.recordProgress();
    }
    learner.watermarkAnnounced(this.ballot, this.quorumThrough);
  }

  progressReported(from: ReplicaId, chosenThrough: Instance): void {
    this.progress.set(from, chosenThrough);
  }

  progressOf(member: ReplicaId): Instance {
    return this.progress.get(member) ?? 0;
  }

  /** Returns the instance in which a client's request is proposed; undefined before that, and after its delivery. */
  instanceOf(token: number): Instance | undefined {
    for (const [instance, proposal] of this.proposals) if (proposal.token === token) return instance;
    return undefined;
  }

  confirmed(from: ReplicaId, { round, leaseGranted }: Extract<Message, { kind: 'confirmed' }>): void {
    if (round === PROBE_ROUND) this.probeAnswered(from);
    else if (this.reads.confirmed(from, round, leaseGranted)) this.retryTimer.recordProgress();
  }

  /** Gives up the current lease and any requested lease. Called when the host's clock may have stopped. */
  dropLease(): void {
    this.reads.releaseLeases();
  }

  /** Starts a leadership transfer to a member. An earlier transfer that is still in progress fails. */
  startTransfer(token: number, to: ReplicaId): void {
    this.pendingTransfer?.fail();
    this.pendingTransfer = new LeadershipTransfer(to, token, this.ballot, this.parts.limits, this.parts.outbox);
  }

  /**
   * Advances all timeouts by one tick.
   * @returns false if this replica must step down, because no majority answers or another member could lead with a faster disk
   */
  tick(): boolean {
    // The learner may have passed an instance without its votes, by a value from its log. No further vote may come for the later ones.
    if (this.proposals.size > 0) this.countQuorums();
    if (!this.awaitsMajority) this.retryTimer.recordProgress();
    const action = this.retryTimer.tick();
    if (action === 'timeout') return false;
    for (const [instance, proposal] of this.proposals) {
      if (!proposal.members.isQuorum(proposal.votes)) proposal.unchosenTicks++;
      if (++proposal.ticks % this.resendTicks(proposal) === 0) this.resend(instance, proposal);
    }
    if (this.diskIsStuck()) return false;
    this.rejectStalledRemoval();
    if (this.recovered && this.parts.membership.current.isJoint) this.jointTicks++;
    this.reads.tick();
    this.urgentThrough = Math.max(this.urgentThrough, this.parts.learner.chosenThrough);
    if (this.pendingTransfer?.tick() === true) this.pendingTransfer = undefined;
    if (action !== 'resend') return true;
    this.announce(this.laggingMembers());
    this.probeIfStalled();
    return true;
  }

  /**
   * Completes a step: answers clients, proposes values, serves reads, and announces the last chosen instance.
   * @param nowUs current time; needed only if leases are enabled
   */
  endStep(nowUs: number | undefined): void {
    const { learner, membership } = this.parts;
    this.settleDelivered();
    this.propose();
    this.continueTransfer();
    if (this.recovered) this.reads.serveReads(learner.chosenThrough, this.mayUseLease ? nowUs : undefined);
    if (learner.chosenThrough === this.announcedThrough || this.announcementMayWait) return;
    this.announce(membership.current.others);
    this.announcedThrough = learner.chosenThrough;
  }

  /** Sends this leader's ballot and last delivered instance to the given replicas. */
  announce(whom: readonly ReplicaId[]): void {
    const { learner, outbox } = this.parts;
    for (const to of whom) {
      outbox.sendNow(to, { kind: 'chosen', ballot: this.ballot, chosenThrough: learner.chosenThrough });
    }
  }

  /**
   * Ends this leadership. Open proposals get the outcome `unknown`, because a later leader may still propose the same values.
   * @param by the higher ballot that ended the leadership, if there was one
   */
  abandon(by: Ballot | undefined): void {
    this.pendingTransfer?.leadershipEnded(by);
    for (const { token } of this.proposals.values()) {
      if (token !== undefined) this.parts.outbox.settle({ token, outcome: 'unknown' });
    }
    this.reads.rejectAll();
  }

  /** Asks the member with the longest log to take over. Called when this leader has removed itself from the group. */
  nameSuccessor(): void {
    const { membership, outbox } = this.parts;
    const known = (id: ReplicaId): Instance => this.progress.get(id) ?? -1;
    const [successor] = [...membership.current.voterIds].sort((a, b) => known(b) - known(a));
    outbox.reached('paxos.leader-removed');
    if (successor !== undefined) outbox.sendNow(successor, takeOverMessage(this.ballot, this.reads.releaseLeases()));
  }

  private hasQuorum(instance: Instance): boolean {
    const proposal = this.proposals.get(instance);
    return proposal?.members.isQuorum(proposal.votes) === true;
  }

  /**
   * Reports whether this leader should step down for its disk: its own vote is late, and the others form quorums quickly. If all disks
   * are slow, an election would only add more syncs, and leave the open proposals in doubt (invariant `leadership-moves-where-it-helps`).
   */
  private diskIsStuck(): boolean {
    const { electionTicks } = this.parts.limits;
    let [ownTicks, quorumTicks] = [0, 0];
    for (const { members, votes, ticks, unchosenTicks } of this.proposals.values()) {
      if (!members.answered(votes, members.self)) ownTicks = Math.max(ownTicks, ticks);
      quorumTicks = Math.max(quorumTicks, unchosenTicks);
    }
    if (ownTicks < electionTicks * (2 * quorumTicks < electionTicks ? 1 : DISK_PATIENCE)) return false;
    this.parts.outbox.reached('paxos.disk-stuck');
    return true;
  }

  /** Asks who is reachable if votes are late. The answer needs no sync, so it tells a majority with slow disks from one that is gone. */
  private probeIfStalled(): void {
    const { limits, membership, outbox } = this.parts;
    const [oldest] = this.proposals.values();
    const ticks = oldest?.ticks ?? 0;
    if (ticks <= limits.retransmitTicks || ticks >= DISK_PATIENCE * limits.electionTicks) return;
    this.reachable = NO_ANSWERS;
    this.probeAnswered(membership.current.self);
    for (const to of membership.current.others)
      outbox.sendNow(to, { kind: 'confirm', ballot: this.ballot, round: PROBE_ROUND });
  }

  private probeAnswered(from: ReplicaId): void {
    if (this.isPastOldestProposal(from)) return;
    const { current } = this.parts.membership;
    this.reachable = current.with(this.reachable, from);
    if (current.isQuorum(this.reachable)) this.retryTimer.recordProgress();
  }

  /**
   * Reports whether a member has delivered the oldest proposal's instance without voting for that proposal. If the member has truncated
   * the instance, the vote never comes. Waiting does not help then, but the next phase 1 finds a higher floor.
   */
  private isPastOldestProposal(member: ReplicaId): boolean {
    const [oldest] = this.proposals;
    if (oldest === undefined) return false;
    const [instance, { members, votes }] = oldest;
    return this.progressOf(member) >= instance && !members.answered(votes, member);
  }

  /**
   * Returns the number of ticks to wait before resending a proposal. The wait is longer for a large value, which is probably still in
   * transit.
   */
  private resendTicks({ value }: Proposal): number {
    return this.parts.limits.retransmitTicks * (valueBytes(value) < LARGE_VALUE_BYTES ? 1 : LARGE_VALUE_PATIENCE);
  }

  /** Whether this leader can use and request leases. Leases are disabled during a leadership transfer. */
  private get mayUseLease(): boolean {
    const { leases, acceptor } = this.parts;
    if (leases === undefined || this.pendingTransfer !== undefined || !this.isPrepared) return false;
    // This replica steps down as soon as it promises a higher ballot. So while it leads, its highest promise is for its own ballot.
    invariant(compareBallots(acceptor.promised, this.ballot) === 0, 'lease-outlives-no-leader');
    return true;
  }

  /** Whether the leader may delay announcing the last chosen instance, to piggyback the announcement on its next accept message. */
  private get announcementMayWait(): boolean {
    const { messaging } = this.parts;
    if (this.announcedThrough < 0) return false;
    if (this.proposals.size > 0) return true;
    if (messaging === 'eager' || this.announcedThrough < this.urgentThrough) return false;
    // A follower's read waits for that follower to catch up.
    return !(this.reads.inFlight && this.reads.servesFollowers) && !this.awaitsProgress;
  }

  /** Whether a leadership transfer, a queued removal of a voter or the end of a joint configuration may wait for followers to catch up. */
  private get awaitsProgress(): boolean {
    const { requests, membership } = this.parts;
    return this.pendingTransfer !== undefined || requests.hasProposals || membership.current.isJoint;
  }

  private get awaitsMajority(): boolean {
    return this.proposals.size > 0 || this.reads.inFlight || !this.recovered;
  }

  private continueTransfer(): void {
    const { learner } = this.parts;
    if (this.pendingTransfer === undefined || !this.recovered || this.proposals.size > 0) return;
    if ((this.progress.get(this.pendingTransfer.to) ?? -1) < learner.chosenThrough) return;
    this.pendingTransfer.requestTakeOver(this.reads.releaseLeases());
  }

  private settleDelivered(): void {
    const { learner, outbox } = this.parts;
    while (this.settledThrough < learner.chosenThrough) {
      const instance = ++this.settledThrough;
      const { token, members } = this.proposals.get(instance) ?? {};
      if (token !== undefined) {
        invariant(
          instance > this.firstOwnInstance,
          'serves-after-recovery',
          () => `${instance}, own value at ${this.firstOwnInstance}`,
        );
        outbox.settle({ token, outcome: 'chosen', instance });
      }
      if (instance === this.changeAt && members !== undefined) this.changeDelivered(members);
      this.proposals.delete(instance);
      this.retryTimer.recordProgress();
    }
  }

  /** Finishes a configuration change, and notifies the removed members. */
  private changeDelivered(before: Members): void {
    const { membership, outbox } = this.parts;
    this.changeAt = undefined;
    this.jointTicks = 0;
    outbox.reached('paxos.configuration-changed');
    this.announce(before.others.filter((id) => !membership.current.has(id)));
  }

  private propose(): void {
    const { limits, requests, learner, membership } = this.parts;
    // The values up to `floor` may contain configuration changes. Until they are delivered, the configuration of the next instance is
    // unknown.
    if (learner.chosenThrough < this.floor || !this.isPrepared) return;
    while (this.proposals.size < limits.windowInstances && this.changeAt === undefined) {
      if (this.next <= this.found.lastFound) {
        const value = this.found.carried.get(this.next) ?? NO_OP;
        if (this.changeMustWait(value)) return;
        this.open(value, undefined);
        continue;
      }
      if (this.next === this.firstOwnInstance) {
        this.open(withFencingBallot([], this.ballot), undefined);
        continue;
      }
      if (!this.recovered || this.pendingTransfer !== undefined || !membership.mayLead) return;
      if (membership.current.isJoint && this.leaveJoint()) return;
      const waiting = requests.firstProposal;
      if (waiting === undefined) return;
      if (this.changeMustWait(waiting.value) || this.removalMustWait(waiting.value)) return;
      requests.takeProposal();
      this.openWaiting(waiting);
    }
    if (this.changeAt !== undefined && requests.hasProposals) this.parts.outbox.reached('paxos.change-waited');
  }

  /**
   * Proposes the configuration that ends the joint configuration, as soon as a majority of the new voters has caught up. Client proposals
   * wait meanwhile, because the voters might otherwise never catch up. A voter may need a snapshot, so clients get every second election
   * timeout.
   * @returns true if client proposals must wait
   */
  private leaveJoint(): boolean {
    const { membership, limits, outbox } = this.parts;
    const next = afterJoint(membership.configuration);
    const value = changeTo(next);
    if (this.changeMustWait(value) || this.removalMustWait(value))
      return Math.floor(this.jointTicks / limits.electionTicks) % 2 === 0;
    outbox.reached('paxos.joint-left');
    this.preparedVersion = next.version;
    this.open(value, undefined);
    return true;
  }

  /** Reports whether a value must wait before it is proposed. A configuration change waits until all in-flight proposals are delivered. */
  private changeMustWait(value: Value): boolean {
    const waits = this.proposals.size > 0 && changeIn(value) !== undefined;
    if (waits) this.parts.outbox.reached('paxos.change-waited');
    return waits;
  }

  /**
   * Reports whether the removal of a voter must wait. It waits until a majority of the remaining voters has caught up with the log
   * (invariant `removed-is-not-needed`).
   */
  private removalMustWait(value: Value): boolean {
    const { membership, learner, outbox } = this.parts;
    const change = changeIn(value);
    if (change === undefined || !mayFollow(change, membership.configuration)) return false;
    const next = voters(change);
    if (voters(membership.configuration).every((id) => next.includes(id))) return false;
    const { self } = membership.current;
    const knows = (id: ReplicaId): boolean => id === self || this.progressOf(id) >= learner.chosenThrough;
    const waits = next.filter(knows).length * 2 <= next.length;
    if (waits) outbox.reached('paxos.removal-waited');
    return waits;
  }

  /** Rejects a pending request to remove a voter if the request has blocked other proposals for too long. */
  private rejectStalledRemoval(): void {
    const { requests, limits, outbox } = this.parts;
    const first = this.recovered && this.proposals.size === 0 ? requests.firstProposal : undefined;
    if (first === undefined || !this.removalMustWait(first.value)) {
      this.removalTicks = 0;
      return;
    }
    if (++this.removalTicks < limits.electionTicks) return;
    this.removalTicks = 0;
    requests.takeProposal();
    outbox.settle({ token: first.token, outcome: 'conflict' });
  }

  private openWaiting({ token, value }: WaitingProposal): void {
    const { membership, outbox } = this.parts;
    const change = changeIn(value);
    if (change === undefined) return this.open(withFencingBallot(value, this.ballot), token);
    if (!mayFollow(change, membership.configuration)) {
      outbox.reached('paxos.change-conflict');
      return outbox.settle({ token, outcome: 'conflict' });
    }
    invariant(!this.removalMustWait(value), 'removed-is-not-needed', () => `instance ${this.next}`);
    this.preparedVersion = change.version;
    this.open(value, token);
  }

  /** Phase 2(a): proposes a value. Sends the accept messages immediately, before this replica's own vote is on disk. */
  private open(value: Value, token: number | undefined): void {
    const { acceptor, learner, membership, outbox } = this.parts;
    const members = membership.current;
    const instance = this.next++;
    invariant(token === undefined || this.recovered, 'serves-after-recovery', () => `instance ${instance}`);
    invariant(!this.proposals.has(instance), 'one-value-per-ballot', () => `instance ${instance}`);
    invariant(this.changeAt === undefined, 'change-is-a-barrier', () => `${instance} after ${this.changeAt}`);
    if (changeIn(value) !== undefined) {
      invariant(learner.chosenThrough === instance - 1, 'change-is-a-barrier', () => `${instance}`);
      this.changeAt = instance;
      this.urgentThrough = Math.max(this.urgentThrough, instance);
    }
    this.proposals.set(instance, { value, token, members, votes: NO_ANSWERS, ticks: 0, unchosenTicks: 0 });
    const message: Message = {
      kind: 'accept',
      ballot: this.ballot,
      instance,
      value,
      chosenThrough: learner.chosenThrough,
    };
    for (const to of members.others) outbox.sendNow(to, message);
    acceptor.vote(members.self, this.ballot, instance, value, learner.chosenThrough);
    this.announcedThrough = learner.chosenThrough;
  }

  private resend(instance: Instance, { value, members, votes }: Proposal): void {
    const { learner, outbox } = this.parts;
    for (const to of members.others) {
      if (members.answered(votes, to)) continue;
      outbox.sendNow(to, {
        kind: 'accept',
        ballot: this.ballot,
        instance,
        value,
        chosenThrough: learner.chosenThrough,
      });
      outbox.reached('paxos.accept-resent');
    }
  }

  /** Returns the members that have not confirmed delivering all instances that this leader has delivered. */
  private laggingMembers(): ReplicaId[] {
    return this.parts.membership.current.others.filter((id) => this.lags(id));
  }

  private lags(member: ReplicaId): boolean {
    return (this.progress.get(member) ?? -1) < this.parts.learner.chosenThrough;
  }

  private reportRareStates(floor: Instance): void {
    const { learner, outbox } = this.parts;
    const { lastFound, carried } = this.found;
    if (this.parts.membership.current.isJoint) outbox.reached('paxos.elected-in-joint');
    if (floor > learner.knownThrough) outbox.reached('paxos.leader-behind-its-quorum');
    if (lastFound <= floor) return;
    if (carried.size > 0) outbox.reached('paxos.vote-carried');
    if (carried.size < lastFound - floor) outbox.reached('paxos.hole-filled');
  }
}
