import { invariant, unreachable } from '@synod/invariant';
import { Acceptor } from './acceptor';
import { compareBallots, formatBallot, NO_BALLOT, type Ballot, type Instance, type ReplicaId } from './ballot';
import { CatchUp } from './catch-up';
import type { Effects, Input } from './effects';
import { Leadership } from './leadership';
import { Learner } from './learner';
import { LeaseGrants } from './lease-grants';
import { changeIn, changeTo, type Configuration } from './configuration';
import type { Members } from './members';
import { Membership } from './membership';
import type { Message, ReleasedLeases, Value, ChosenEntry } from './messages';
import { type Messaging, DEFAULT_LIMITS, type LeaseTerms, type ReplicaLimits, type ReplicaOptions } from './options';
import { Outbox } from './outbox';
import { PhaseOne, type PhaseOneResult } from './phase-one';
import { PreVote } from './pre-vote';
import type { ReplicaRecord } from './records';
import { Requests } from './requests';
import { valueBytes } from './value';

/** Current role of the replica: follower, candidate (in pre-vote or phase 1) or leader. */
type Role = { readonly kind: 'follower' } | PreVote | PhaseOne | Leadership;

const FOLLOWER: Role = { kind: 'follower' };

type LeaderMessage = Extract<Message, { kind: 'accept' | 'chosen' | 'confirm' | 'take-over' }>;

/**
 * Member of a Multi-Paxos group. One deterministic state machine contains the roles of acceptor, learner and proposer. The same records and
 * inputs always give the same effects.
 * Source: Lamport, "Paxos Made Simple", §2 and §3.
 *
 * This class passes each input to the part that handles it:
 * - `Acceptor`: promises and votes, phases 1(b) and 2(b)
 * - `Learner`: finds and delivers chosen values (§2.3)
 * - `PreVote` and `PhaseOne`: campaign to become the leader
 * - `Leadership`: proposes values, phase 2
 * - `CatchUp`: fetches chosen values that this replica has missed
 */
export class Replica {
  private readonly limits: ReplicaLimits;
  private readonly membership: Membership;
  private readonly outbox = new Outbox();
  private readonly acceptor: Acceptor;
  private readonly learner: Learner;
  private readonly catchUp: CatchUp;
  private readonly requests: Requests;
  private readonly grants: LeaseGrants;
  private readonly leases: LeaseTerms | undefined;
  private readonly messaging: Messaging;
  private current: Role = FOLLOWER;
  /** Ballot of the current leader, or of a candidate that may become the leader. `undefined` if none is known. */
  private leader: Ballot | undefined;
  /** Configuration version for which this replica last re-evaluated its role (see `configurationChanged`). */
  private roleConfigurationVersion: number;
  /** Highest ballot seen in any message. The next campaign of this replica uses a higher one. */
  private highestSeen: Ballot = NO_BALLOT;
  /** Ballot of the leader that is waiting for a `chosen-reply` message from this replica. */
  private watermarkReplyDue: Ballot | undefined;
  /** Current time of the host's monotonic clock. Known only while `needsTime` is true. */
  private nowUs: number | undefined;
  /** Leases that the previous leader released when transferring leadership to this replica. */
  private released: ReleasedLeases | undefined;
  /** Number of ticks for which this replica has waited for a rebuild. */
  private rebuildTicks = 0;

  constructor(options: ReplicaOptions) {
    const { self, members, configuration, joining, leases, messaging = 'eager', ...limits } = options;
    this.messaging = messaging;
    this.leases = leases;
    this.limits = { ...DEFAULT_LIMITS, ...limits };
    this.membership = new Membership(self, { members, configuration, joining });
    this.roleConfigurationVersion = this.membership.version;
    this.acceptor = new Acceptor(self, this.limits.pageBytes, this.outbox);
    this.learner = new Learner(self, this.membership, this.acceptor, this.limits, this.outbox);
    this.catchUp = new CatchUp(this.membership, this.limits, this.outbox);
    this.requests = new Requests(this.limits, this.outbox);
    this.grants = new LeaseGrants(leases, this.outbox);
  }

  /** Replays one log record after a restart. The host replays all records in order, and then calls `restored`. */
  restore(record: ReplicaRecord): void {
    if (record.kind === 'learned') this.learner.restore(record);
    else if (record.kind === 'truncated') this.learner.restoreTruncated(record.through);
    else if (record.kind === 'lease-granted') this.grants.restore(record.holdUs);
    else this.acceptor.restore(record);
  }

  /**
   * Ends the replay of the log. The host must call this method before the first `step`, even if the log is empty.
   * @param appliedThrough last instance that the store has applied, or 0 if there is none
   * @param snapshotThrough last instance of the latest installed snapshot, or 0 if there is none
   * @param term highest fencing ballot of all applied entries
   */
  restored(appliedThrough: Instance, snapshotThrough: Instance = 0, term: Ballot = NO_BALLOT): void {
    this.learner.restored(appliedThrough, snapshotThrough, term);
    this.membership.holdsSnapshot(snapshotThrough);
  }

  /**
   * Returns the records that must survive log truncation: the promise, the longest lease duration and the truncation index. The host
   * re-appends them before truncating.
   * @param through new truncation index; the store must be flushed up to this instance
   */
  hardState(through: Instance): ReplicaRecord[] {
    return [...this.acceptor.hardState(), ...this.grants.hardState, { kind: 'truncated', through }];
  }

  /**
   * Returns the votes and learned values for instances greater than `above`, as log records. Before truncating the log, the host must
   * append `hardState` followed by these records.
   * @param above at least `truncatedThrough` (invariant `copies-start-above-truncation`)
   */
  recordsAbove(above: Instance): ReplicaRecord[] {
    invariant(above >= this.truncatedThrough, 'copies-start-above-truncation', () => `${above}`);
    return [...this.acceptor.votesAbove(above), ...this.learner.learnedAbove(above)];
  }

  step(input: Input): Effects {
    if (input.kind === 'time') return this.advanceClock(input.nowUs);
    invariant(this.nowUs !== undefined || !this.needsTime, 'time-comes-first');
    switch (input.kind) {
      case 'receive':
        if (this.acceptsMessage(input.from, input.message)) this.receive(input.from, input.message);
        break;
      case 'propose':
        if (!this.mayPropose(input.ballot)) this.outbox.settle({ token: input.token, outcome: 'not-leader' });
        else {
          invariant(changeIn(input.value) === undefined, 'changes-come-as-changes');
          this.requests.propose(input.token, input.value);
        }
        break;
      case 'change':
        if (this.current.kind === 'follower') this.outbox.settle({ token: input.token, outcome: 'not-leader' });
        else this.requests.propose(input.token, changeTo(input.configuration));
        break;
      case 'read':
        if (this.current.kind === 'follower') this.outbox.settle({ token: input.token, outcome: 'not-leader' });
        else this.requests.read(input.token);
        if (this.current.kind === 'leading') this.current.reads.arrived(input);
        break;
      case 'quorum-read':
        if (this.current.kind === 'follower') this.outbox.settle({ token: input.token, outcome: 'not-leader' });
        else this.requests.readByQuorum(input.token);
        if (this.current.kind === 'leading') this.current.reads.servesFollowers = true;
        break;
      case 'transfer':
        this.transfer(input.token, input.to);
        break;
      case 'resign':
        if (this.current.kind === 'leading') this.stepDown();
        break;
      case 'clock-unreliable':
        if (this.current.kind === 'leading') this.current.dropLease();
        break;
      case 'tick':
        this.tick();
        break;
      case 'leader-lost':
        this.leaderLost();
        break;
      case 'leader-reported':
        this.leaderReported(input.ballot, input.chosenThrough);
        break;
      case 'truncate':
        this.truncate(input.flushedThrough);
        break;
      case 'snapshot-installed':
        this.installed(input.through, input.term, input.configuration);
        break;
      default:
        unreachable(input);
    }
    this.endStep();
    return this.outbox.take();
  }

  get role(): 'follower' | 'candidate' | 'leader' {
    switch (this.current.kind) {
      case 'follower':
        return 'follower';
      case 'pre-vote':
      case 'preparing':
        return 'candidate';
      case 'leading':
        return 'leader';
    }
  }

  /** Highest ballot that this replica has promised. */
  get promised(): Ballot {
    return this.acceptor.promised;
  }

  /** Ballot of the current leader, which may be this replica. `undefined` if no leader is known. */
  get leaderBallot(): Ballot | undefined {
    return this.leader;
  }

  /** Group configuration in effect for the next undelivered instance. */
  get configuration(): Configuration {
    return this.membership.configuration;
  }

  /** Voters of which each forms a quorum with this replica, in the present configuration. */
  get partners(): readonly ReplicaId[] {
    return this.members.partners;
  }

  /** Last instance that this replica has delivered to the host. */
  get chosenThrough(): Instance {
    return this.learner.chosenThrough;
  }

  private get members(): Members {
    return this.membership.current;
  }

  /** Returns the last instance that a member has confirmed as delivered. Returns `undefined` if this replica is not the leader. */
  progressOf(member: ReplicaId): Instance | undefined {
    return this.current.kind === 'leading' ? this.current.progressOf(member) : undefined;
  }

  /** Returns the ballot and the instance of a `propose` input; undefined unless this replica leads and waits for that proposal's quorum. */
  slotOf(token: number): { readonly ballot: Ballot; readonly instance: Instance } | undefined {
    if (this.current.kind !== 'leading') return undefined;
    const instance = this.current.instanceOf(token);
    return instance === undefined ? undefined : { ballot: this.current.ballot, instance };
  }

  /** Returns the last instance that the input `truncate` would remove from memory now. */
  truncationPoint(flushedThrough: Instance): Instance {
    return this.learner.truncationPoint(flushedThrough);
  }

  /** Returns one page of the delivered values that are still in memory. */
  page(firstInstance: Instance): ChosenEntry[] {
    return this.learner.page(firstInstance);
  }

  /** Last instance truncated from the in-memory log. Only chosen instances are truncated. */
  get truncatedThrough(): Instance {
    return this.learner.truncatedThrough;
  }

  /**
   * Whether this replica is the leader and is ready for reads and proposals. A new leader becomes ready once it has delivered the values
   * recovered in phase 1 and its own initial no-op.
   */
  get leads(): boolean {
    return this.current.kind === 'leading' && this.current.recovered;
  }

  /** Whether the group has marked this replica's state as wrong. The host must not serve or send that state. */
  get awaitsRebuild(): boolean {
    return this.membership.awaitsRebuild;
  }

  /** Whether the host must send a `time` input before the other inputs of each event-loop turn. */
  get needsTime(): boolean {
    return this.grants.needsTime;
  }

  /** Whether this replica is waiting for a message that could be lost. While this is false, the host can skip ticks. */
  get needsTicks(): boolean {
    if (this.isBehind || this.awaitsRebuild) return true;
    return this.current.kind === 'leading' ? this.current.needsTicks : this.current.kind !== 'follower';
  }

  /** Sets the current time. Later inputs use this time to check leases. */
  private advanceClock(nowUs: number): Effects {
    invariant(nowUs >= (this.nowUs ?? nowUs), 'time-never-goes-back', () => `${nowUs} after ${this.nowUs}`);
    this.nowUs = nowUs;
    this.grants.advanceClock(nowUs);
    return this.outbox.take();
  }

  /**
   * Reports whether to accept a message from this sender. Messages from removed replicas are ignored, except for leadership transfer
   * requests: a leader that removes itself from the group still has to name a successor.
   */
  private acceptsMessage(from: ReplicaId, message: Message): boolean {
    if (this.membership.acceptsFrom(from)) return true;
    return message.kind === 'take-over' && compareBallots(message.ballot, this.promised) === 0;
  }

  private mayPropose(ballot: Ballot | undefined): boolean {
    return ballot === undefined ? this.current.kind !== 'follower' : this.leadershipIn(ballot) !== undefined;
  }

  private receive(from: ReplicaId, message: Message): void {
    switch (message.kind) {
      case 'pre-vote':
        return this.answerPreVote(from, message.ballot);
      case 'pre-vote-reply':
        this.noteBallot(message.promised);
        this.catchUp.noteChosen(message.chosenThrough, from);
        if (this.current.kind !== 'pre-vote') return;
        this.current.receiveReply(from, message);
        return this.finishPreVote();
      case 'prepare':
        if (from !== message.ballot.replica) return;
        // No answer is needed: the candidate will repeat its prepare message.
        if (this.leaseForbids(message.ballot, message.released)) return this.outbox.reached('paxos.promise-held-back');
        this.grants.release(message.released);
        if (compareBallots(message.ballot, this.promised) > 0) this.follow(message.ballot);
        // A promise lists no votes up to `chosenThrough`. The truncation index must not be higher, or truncated instances would look like
        // instances without a vote.
        invariant(this.truncatedThrough <= this.chosenThrough, 'truncated-is-never-empty');
        return this.acceptor.receive(from, message, this.chosenThrough);
      case 'promise':
        if (this.current.kind === 'preparing' && compareBallots(message.ballot, this.current.ballot) === 0) {
          const found = this.current.promise(from, message);
          if (found !== undefined) this.lead(this.current.ballot, found);
        }
        return;
      case 'nack':
        return this.preempted(message.promised);
      case 'accept':
      case 'chosen':
      case 'confirm':
      case 'take-over':
        return this.receiveFromLeader(from, message);
      case 'accepted':
        if (from === this.members.self) this.acceptor.synced(message.ballot, message.instance);
        this.leadershipIn(message.ballot)?.accepted(from, message);
        return;
      case 'chosen-reply':
        if (from === this.members.self) this.learner.synced(message.chosenThrough);
        else this.leadershipIn(message.ballot)?.progressReported(from, message.chosenThrough);
        return;
      case 'confirmed':
        this.leadershipIn(message.ballot)?.confirmed(from, message);
        return;
      case 'catch-up':
        return this.answerCatchUp(from, message.firstInstance);
      case 'catch-up-reply':
        return this.receiveCatchUp(from, message);
      case 'needs-snapshot':
        return this.receiveNeedsSnapshot(from, message.truncatedThrough);
      default:
        return unreachable(message);
    }
  }

  /** Handles a message that only a leader sends. Rejects the message if this replica has promised a higher ballot. */
  private receiveFromLeader(from: ReplicaId, message: LeaderMessage): void {
    const { ballot } = message;
    if (from !== ballot.replica || from === this.members.self) return;
    if (compareBallots(ballot, this.promised) < 0) return this.acceptor.nack(from, ballot);
    this.follow(ballot);
    switch (message.kind) {
      case 'accept':
        this.receiveAccept(from, message);
        return this.receiveWatermark(ballot, message.chosenThrough);
      case 'chosen':
        this.watermarkReplyDue = ballot;
        return this.receiveWatermark(ballot, message.chosenThrough);
      case 'confirm':
        return this.confirm(from, message);
      case 'take-over':
        return this.takeOver(message);
    }
  }

  private confirm(from: ReplicaId, { ballot, round, holdUs }: Extract<Message, { kind: 'confirm' }>): void {
    if (holdUs !== undefined && this.grants.grant(ballot, round, holdUs, this.nowUs ?? 0)) {
      return this.outbox.send(from, { kind: 'confirmed', ballot, round, leaseGranted: true });
    }
    // This answer need not wait for the disk: the replica has promised no higher ballot, not even in memory.
    this.outbox.sendNow(from, { kind: 'confirmed', ballot, round });
  }

  /** Starts an election immediately, without a pre-vote, because the leader has asked this replica to take over. */
  private takeOver({ ballot, round }: Extract<Message, { kind: 'take-over' }>): void {
    if (this.current.kind !== 'follower' || !this.membership.mayLead) return;
    if (round !== undefined) this.released = { ballot, round };
    this.grants.release(this.released);
    if (this.leaseForbids(this.nextBallot())) return this.outbox.reached('paxos.promise-held-back');
    this.outbox.reached('paxos.took-over');
    this.campaign();
  }

  /**
   * Handles an accept message (phase 2a). For an already truncated instance, the replica does not vote, and reports its last delivered
   * instance instead.
   */
  private receiveAccept(from: ReplicaId, message: Extract<Message, { kind: 'accept' }>): void {
    if (this.voteBudgetSpent) return this.outbox.reached('paxos.vote-withheld');
    if (message.instance > this.truncatedThrough) {
      this.acceptor.receive(from, message, this.chosenThrough);
      return this.checkVoteBudget(message.value);
    }
    this.outbox.reached('paxos.accept-below-truncation');
    this.watermarkReplyDue = message.ballot;
  }

  /**
   * Whether this replica's votes take too much memory. If so, the replica stops voting until it has caught up (invariant
   * `votes-above-a-gap-are-bounded`).
   */
  private get voteBudgetSpent(): boolean {
    return this.acceptor.voteBytes >= this.limits.behindBytes && this.isBehind;
  }

  private get isBehind(): boolean {
    return this.catchUp.isBehind(this.learner.knownThrough);
  }

  private checkVoteBudget(last: Value): void {
    if (!this.isBehind) return;
    const { voteBytes } = this.acceptor;
    const bound = this.limits.behindBytes + valueBytes(last);
    invariant(voteBytes < bound, 'votes-above-a-gap-are-bounded', () => `${voteBytes} of ${bound} bytes`);
  }

  private answerCatchUp(from: ReplicaId, firstInstance: Instance): void {
    if (firstInstance <= this.truncatedThrough) {
      return this.outbox.sendNow(from, { kind: 'needs-snapshot', truncatedThrough: this.truncatedThrough });
    }
    const entries = this.learner.page(firstInstance);
    this.outbox.sendNow(from, { kind: 'catch-up-reply', entries, chosenThrough: this.chosenThrough });
  }

  /** Requests a snapshot, because a peer has deleted values that this replica needs. */
  private receiveNeedsSnapshot(from: ReplicaId, truncatedThrough: Instance): void {
    if (truncatedThrough <= this.learner.knownThrough || this.awaitsRebuild) return;
    this.catchUp.refused();
    this.outbox.needsSnapshot(from);
    this.outbox.reached('paxos.snapshot-needed');
  }

  private receiveWatermark(ballot: Ballot, chosenThrough: Instance): void {
    this.learner.watermarkAnnounced(ballot, chosenThrough);
    this.catchUp.noteChosen(chosenThrough, ballot.replica);
  }

  /** Follows a new leader or candidate. Ends this replica's own campaign or leadership if `ballot` is higher. */
  private follow(ballot: Ballot): void {
    if (ballot.replica === this.members.self) return;
    this.noteBallot(ballot);
    if (this.current.kind === 'pre-vote') this.stepDown();
    else this.preempted(ballot);
    if (this.leader === undefined || compareBallots(ballot, this.leader) > 0) this.leader = ballot;
  }

  /** Ends this replica's own campaign or leadership if another replica has promised a higher ballot. */
  private preempted(promised: Ballot): void {
    this.noteBallot(promised);
    if (this.current.kind !== 'preparing' && this.current.kind !== 'leading') return;
    if (compareBallots(promised, this.current.ballot) <= 0) return;
    this.outbox.reached(this.current.kind === 'leading' ? 'paxos.leader-preempted' : 'paxos.candidate-preempted');
    this.stepDown(promised);
  }

  private noteBallot(ballot: Ballot): void {
    if (compareBallots(ballot, this.highestSeen) > 0) this.highestSeen = ballot;
  }

  /** Answers a pre-vote: reports whether this replica would support a campaign. The state of this replica does not change. */
  private answerPreVote(from: ReplicaId, ballot: Ballot): void {
    const lost = this.leader === undefined || this.leader.replica === from;
    const campaigns = this.current.kind === 'preparing';
    const held = this.leaseForbids(ballot);
    if (held) this.outbox.reached('paxos.promise-held-back');
    const granted = lost && !held && !campaigns && compareBallots(ballot, this.promised) > 0;
    if (!lost) this.outbox.reached('paxos.pre-vote-rejected');
    this.outbox.sendNow(from, {
      kind: 'pre-vote-reply',
      ballot,
      granted,
      promised: this.promised,
      chosenThrough: this.chosenThrough,
    });
    // The sender does not know that this replica leads. In an idle group, no other message would inform the sender.
    if (this.current.kind === 'leading') this.current.announce([from]);
  }

  private leaderLost(): void {
    if (this.current.kind === 'leading') return;
    this.leader = undefined;
    if (this.current.kind === 'follower') this.startPreVote();
  }

  private startPreVote(): void {
    if (!this.membership.mayLead) return;
    const preVote = new PreVote(this.nextBallot(), this.members, this.limits, this.outbox);
    this.current = preVote;
    this.finishPreVote(); // A group with one voter needs no answers.
  }

  /** Starts a campaign after a successful pre-vote, unless this replica is still bound by a lease that it granted. */
  private finishPreVote(): void {
    if (this.current.kind === 'pre-vote' && this.current.succeeded && !this.leaseForbids(this.nextBallot()))
      this.campaign();
  }

  /** Reports whether a promise would break a lease that this replica has granted (invariant `no-promise-under-a-granted-lease`). */
  private leaseForbids(ballot: Ballot, released?: ReleasedLeases): boolean {
    return this.grants.forbids(ballot, released, this.nowUs ?? 0);
  }

  private transfer(token: number, to: ReplicaId): void {
    if (this.current.kind !== 'leading') this.outbox.settle({ token, outcome: 'not-leader' });
    else if (to === this.members.self) this.outbox.settle({ token, outcome: 'transferred' });
    else if (!this.members.isVoter(to)) this.outbox.settle({ token, outcome: 'not-transferred' });
    else this.current.startTransfer(token, to);
  }

  private nextBallot(): Ballot {
    return { round: Math.max(this.promised.round, this.highestSeen.round) + 1, replica: this.members.self };
  }

  private campaign(): void {
    // Every campaign needs a new round, even after a clean restart. With a reused ballot, two values could be proposed for one instance.
    const ballot = this.nextBallot();
    invariant(ballot.round > this.promised.round, 'round-never-reused');
    invariant(!this.leaseForbids(ballot), 'no-promise-under-a-granted-lease', () => formatBallot(ballot));
    this.acceptor.raisePromise(ballot);
    this.leader = undefined;
    const { members, limits, outbox, released } = this;
    this.current = new PhaseOne(ballot, this.chosenThrough + 1, members, limits, outbox, released);
  }

  private lead(ballot: Ballot, found: PhaseOneResult): void {
    invariant(compareBallots(ballot, this.promised) === 0, 'leader-holds-its-promise', () => formatBallot(ballot));
    const { membership, acceptor, learner, requests, limits, outbox, leases, messaging } = this;
    const parts = { membership, acceptor, learner, requests, limits, outbox, leases, messaging };
    this.current = new Leadership(ballot, found, parts);
    this.leader = ballot;
    this.learner.watermarkAnnounced(ballot, found.floor);
    this.catchUp.noteChosen(found.floor, found.floorHolder);
  }

  /** Returns the leader state for `ballot`, or `undefined` unless this replica leads in that ballot. Used to discard stale replies. */
  private leadershipIn(ballot: Ballot): Leadership | undefined {
    const { current } = this;
    return current.kind === 'leading' && compareBallots(current.ballot, ballot) === 0 ? current : undefined;
  }

  /**
   * Becomes a follower and rejects all pending client requests.
   * @param by higher ballot that preempted this replica, if any
   */
  private stepDown(by?: Ballot): void {
    if (this.current.kind === 'leading') this.current.abandon(by);
    this.requests.rejectAll();
    this.current = FOLLOWER;
    if (this.leader?.replica === this.members.self) this.leader = undefined;
  }

  private leaderReported(ballot: Ballot, chosenThrough: Instance): void {
    if (ballot.replica === this.members.self || !this.membership.acceptsFrom(ballot.replica)) return;
    if (compareBallots(ballot, this.promised) < 0) return this.acceptor.nack(ballot.replica, ballot);
    this.follow(ballot);
    this.receiveWatermark(ballot, chosenThrough);
  }

  /**
   * Re-evaluates this replica's role after a configuration change. Steps down if this replica is no longer eligible to lead. Repeats phase
   * 1 if the promises collected so far do not cover the new configuration.
   */
  private configurationChanged(): void {
    const { current, membership } = this;
    this.roleConfigurationVersion = membership.version;
    switch (current.kind) {
      case 'follower':
        return;
      case 'leading':
        if (!membership.mayLead) {
          if (current.isPrepared) current.nameSuccessor();
          return this.stepDown();
        }
        if (current.isPrepared) return;
        current.abandon(undefined);
        break;
      case 'pre-vote':
      case 'preparing':
        if (!membership.mayLead) return this.stepDown();
    }
    // The promises came from a quorum of the old configuration. They do not show which values a quorum of the new configuration may have
    // chosen.
    this.outbox.reached('paxos.prepared-again');
    if (current.kind === 'pre-vote') this.startPreVote();
    else this.campaign();
  }

  private receiveCatchUp(
    from: ReplicaId,
    { entries, chosenThrough }: Extract<Message, { kind: 'catch-up-reply' }>,
  ): void {
    const through = this.current.kind === 'leading' ? this.current.catchUpThrough : Infinity;
    const progress = this.learner.learn(entries, through);
    if (progress) this.outbox.reached('paxos.caught-up');
    else if (entries.length > 0) this.catchUp.repeated();
    this.catchUp.replied(from, progress, chosenThrough, this.learner.knownThrough);
  }

  private truncate(flushedThrough: Instance): void {
    const before = this.truncatedThrough;
    this.learner.truncate(flushedThrough);
    if (this.truncatedThrough > before) this.outbox.reached('paxos.log-truncated');
  }

  private installed(through: Instance, term: Ballot, configuration: Configuration): void {
    if (!this.learner.installed(through, term)) return;
    this.membership.installed(configuration);
    this.membership.holdsSnapshot(through);
    this.outbox.reached('paxos.snapshot-installed');
    // The snapshot may contain values that were chosen with higher ballots. This leader must not announce such values, so it steps down.
    if (this.current.kind === 'leading' && through > this.current.catchUpThrough) this.stepDown();
  }

  /** Asks for the leader's snapshot, once per retransmission interval. Any other member's state may be wrong too. */
  private requestRebuild(): void {
    if (this.leader === undefined || !this.catchUp.isBehind(this.chosenThrough)) return;
    if (this.rebuildTicks++ % this.limits.retransmitTicks !== 0) return;
    this.outbox.needsSnapshot(this.leader.replica);
    this.outbox.reached('paxos.rebuild-requested');
  }

  private tick(): void {
    this.catchUp.tick();
    if (this.awaitsRebuild) this.requestRebuild();
    switch (this.current.kind) {
      case 'follower':
        return;
      case 'pre-vote':
      case 'preparing':
        // Do not campaign again until the host reports that the leader is lost. The host first waits for a random delay.
        if (this.current.tick() === 'timeout') this.stepDown();
        return this.finishPreVote();
      case 'leading':
        if (this.current.tick()) return;
        this.outbox.reached('paxos.check-quorum-failed');
        this.stepDown();
    }
  }

  /** Completes a step: delivers chosen values, continues the work of the leader, and requests missing values. */
  private endStep(): void {
    this.learner.advance();
    if (this.current.kind === 'leading') this.current.endStep(this.nowUs);
    if (this.roleConfigurationVersion !== this.membership.version) this.configurationChanged();
    if (!this.awaitsRebuild) this.catchUp.request(this.learner.knownThrough);
    const ballot = this.watermarkReplyDue;
    if (ballot === undefined || this.catchUp.isBehind(this.chosenThrough)) return;
    this.outbox.sendNow(ballot.replica, { kind: 'chosen-reply', ballot, chosenThrough: this.chosenThrough });
    this.watermarkReplyDue = undefined;
  }
}
