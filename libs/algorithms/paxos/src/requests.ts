import type { ReplicaLimits } from './options';
import type { Outbox } from './outbox';
import type { Value } from './messages';

export interface WaitingProposal {
  readonly token: number;
  readonly value: Value;
}

/** Leader's queue of client requests not yet sent to other replicas. A request rejected from this queue is guaranteed to have no effect. */
export class Requests {
  private proposals: WaitingProposal[] = [];
  private reads: number[] = [];
  /** Waiting reads that need confirmation by a majority, even if the leader holds a lease. */
  private quorumReads: number[] = [];

  constructor(
    private readonly limits: Pick<ReplicaLimits, 'queueMax'>,
    private readonly outbox: Outbox,
  ) {}

  propose(token: number, value: Value): void {
    if (this.proposals.length >= this.limits.queueMax) return this.outbox.settle({ token, outcome: 'overloaded' });
    if (this.proposals.length > 0) this.outbox.reached('paxos.proposal-queued');
    this.proposals.push({ token, value });
  }

  read(token: number): void {
    this.enqueueRead(this.reads, token);
  }

  readByQuorum(token: number): void {
    this.enqueueRead(this.quorumReads, token);
  }

  get hasProposals(): boolean {
    return this.proposals.length > 0;
  }

  get hasReads(): boolean {
    return this.reads.length > 0 || this.quorumReads.length > 0;
  }

  get hasOnlyQuorumReads(): boolean {
    return this.reads.length === 0;
  }

  get firstProposal(): WaitingProposal | undefined {
    return this.proposals[0];
  }

  takeProposal(): void {
    this.proposals.shift();
  }

  /** Dequeues all waiting reads, so that they can share one read-index round. */
  takeReads(): readonly number[] {
    const reads = this.takeLeaseReads();
    return this.quorumReads.length === 0 ? reads : reads.concat(this.quorumReads.splice(0));
  }

  /** Removes and returns the waiting reads that the leader may answer under its lease, without asking a majority. */
  takeLeaseReads(): readonly number[] {
    const { reads } = this;
    this.reads = [];
    return reads;
  }

  /** Rejects all waiting requests, because this replica is not the leader. */
  rejectAll(): void {
    for (const { token } of this.proposals) this.outbox.settle({ token, outcome: 'not-leader' });
    this.proposals = [];
    if (this.hasReads) this.outbox.reached('paxos.reads-rejected');
    for (const token of this.takeReads()) this.outbox.settle({ token, outcome: 'not-leader' });
  }

  private enqueueRead(queue: number[], token: number): void {
    if (queue.length >= this.limits.queueMax) this.outbox.settle({ token, outcome: 'overloaded' });
    else queue.push(token);
  }
}
