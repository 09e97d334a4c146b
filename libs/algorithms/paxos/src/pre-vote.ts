import { compareBallots, type Ballot, type ReplicaId } from './ballot';
import { NO_ANSWERS, type Answers, type Members } from './members';
import type { Message } from './messages';
import type { ReplicaLimits } from './options';
import type { Outbox } from './outbox';
import { RetryTimer, type RetryAction } from './retry-timer';

/**
 * Pre-vote: a replica asks whether a majority would support its campaign. Without pre-votes, a replica with a broken network link could
 * depose a healthy leader again and again.
 * Source: Ongaro, "Consensus: Bridging Theory and Practice", §9.6 (Raft). Not part of Paxos, and not needed for safety.
 */
export class PreVote {
  readonly kind = 'pre-vote';
  private grants: Answers = NO_ANSWERS;
  private readonly retryTimer: RetryTimer;

  constructor(
    /** Ballot to campaign with if the pre-vote succeeds. It increases when a member reports a higher promise. */
    private ballot: Ballot,
    private readonly members: Members,
    limits: ReplicaLimits,
    private readonly outbox: Outbox,
  ) {
    this.retryTimer = new RetryTimer(limits);
    this.grants = members.with(this.grants, members.self); // This replica has lost the leader itself.
    this.send();
  }

  get succeeded(): boolean {
    return this.members.isQuorum(this.grants);
  }

  receiveReply(from: ReplicaId, { ballot, granted, promised }: Extract<Message, { kind: 'pre-vote-reply' }>): void {
    if (granted && compareBallots(ballot, this.ballot) === 0) this.grants = this.members.with(this.grants, from);
    // Keep the grants for the old ballot: they show that these members have no leader. The next retry asks the other members with the new
    // ballot.
    if (compareBallots(promised, this.ballot) >= 0) this.ballot = { ...this.ballot, round: promised.round + 1 };
  }

  tick(): RetryAction {
    const action = this.retryTimer.tick();
    if (action === 'resend') this.send(); // Members that rejected the pre-vote may have lost the leader since.
    return action;
  }

  private send(): void {
    for (const to of this.members.others) {
      if (!this.members.answered(this.grants, to)) this.outbox.sendNow(to, { kind: 'pre-vote', ballot: this.ballot });
    }
  }
}
