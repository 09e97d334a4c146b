import { invariant } from '@synod/invariant';
import type { Ballot, ReplicaId } from './ballot';
import type { Message } from './messages';
import type { ReplicaLimits } from './options';
import type { Outbox } from './outbox';

/**
 * Transfer of leadership to a given member. The leader stops proposing, waits until the member has the whole log, and then asks it to
 * campaign immediately. Source: Ongaro, "Consensus: Bridging Theory and Practice", §3.10 (Raft).
 *
 * Safety does not depend on the transfer: the member needs a higher ballot and a quorum, like any new leader. If no higher ballot appears
 * within `electionTicks`, the old leader resumes (invariant `transfer-is-bounded`).
 */
export class LeadershipTransfer {
  private ticks = 0;
  private requestedAtTick: number | undefined;

  constructor(
    readonly to: ReplicaId,
    private readonly token: number,
    private readonly ballot: Ballot,
    private readonly limits: Pick<ReplicaLimits, 'retransmitTicks' | 'electionTicks'>,
    private readonly outbox: Outbox,
  ) {}

  /**
   * Asks the target member to take over as leader, at most once per retransmission interval. Call this only when the target has the whole
   * log, and the leader has no pending proposals and holds no leases.
   * @param round the leader's latest read-index round; `undefined` if leases are disabled
   */
  requestTakeOver(round: number | undefined): void {
    invariant(this.ticks < this.limits.electionTicks, 'transfer-is-bounded', () => `to ${this.to}, tick ${this.ticks}`);
    if (this.requestedAtTick !== undefined && this.ticks - this.requestedAtTick < this.limits.retransmitTicks) return;
    this.requestedAtTick = this.ticks;
    this.outbox.sendNow(this.to, takeOverMessage(this.ballot, round));
  }

  /**
   * Advances the leadership transfer's timeout by one tick.
   * @returns true if the transfer has timed out, in which case this replica remains the leader
   */
  tick(): boolean {
    if (++this.ticks < this.limits.electionTicks) return false;
    this.outbox.reached('paxos.transfer-timed-out');
    this.fail();
    return true;
  }

  /**
   * Reports the transfer's outcome after this replica steps down.
   * @param by higher ballot that deposed this replica, if any
   */
  leadershipEnded(by: Ballot | undefined): void {
    if (by?.replica === this.to) this.outbox.settle({ token: this.token, outcome: 'transferred' });
    else this.fail();
  }

  fail(): void {
    this.outbox.settle({ token: this.token, outcome: 'not-transferred' });
  }
}

/**
 * Creates the message that asks a member to take over leadership. The leader must give up its leases before it sends this message.
 * @param round number of the leader's latest read-index round; `undefined` if leases are disabled
 */
export function takeOverMessage(ballot: Ballot, round: number | undefined): Message {
  return { kind: 'take-over', ballot, ...(round === undefined ? {} : { round }) };
}
