import { invariant } from '@synod/invariant';
import { compareBallots, formatBallot, NO_BALLOT, type Ballot, type Instance, type ReplicaId } from './ballot';
import type { Message, Value, Vote } from './messages';
import type { Outbox } from './outbox';
import type { ReplicaRecord } from './records';
import { sameValue, valueBytes } from './value';

type Prepare = Extract<Message, { kind: 'prepare' }>;
type Accept = Extract<Message, { kind: 'accept' }>;
type AcceptorRecord = Extract<ReplicaRecord, { kind: 'promised' | 'voted' }>;
type CopiedVote = Extract<ReplicaRecord, { kind: 'copied-vote' }>;

/** Vote that the acceptor holds in memory. */
interface HeldVote extends Vote {
  /** Whether this vote is on disk. Only values on disk are delivered (invariant `applied-is-logged`). */
  synced: boolean;
}

/**
 * Acceptor of Multi-Paxos. It promises ballots, and it votes for values.
 * Source: Lamport, "Paxos Made Simple", §2.2, phases 1(b) and 2(b). One promise covers all instances, as in §3.
 * Differs from the paper:
 * - The acceptor answers a stale ballot with a nack, so that the proposer can give up at once.
 * - The answers `promise` and `accepted` also contain the last instance that this replica has delivered.
 */
export class Acceptor {
  /** Highest ballot promised. It never decreases (`promise-never-decreases`), and no vote exceeds it (`no-vote-exceeds-promise`). */
  private promised_: Ballot = NO_BALLOT;
  /** Latest vote in each instance after the truncation index. */
  private readonly votes = new Map<Instance, HeldVote>();
  /** Total size of the values in `votes`, in bytes. */
  private voteBytes_ = 0;
  /** Highest instance in which this acceptor has voted. A promise lists votes up to this instance. */
  private votedThrough = 0;

  constructor(
    private readonly self: ReplicaId,
    private readonly pageBytes: number,
    private readonly outbox: Outbox,
  ) {}

  get promised(): Ballot {
    return this.promised_;
  }

  /** Total size of this acceptor's in-memory vote values, in bytes. */
  get voteBytes(): number {
    return this.voteBytes_;
  }

  voteAt(instance: Instance): (Vote & { readonly synced: boolean }) | undefined {
    return this.votes.get(instance);
  }

  /**
   * Handles a message of phase 1 or phase 2.
   * @param chosenThrough last instance that this replica has delivered; the answer contains it
   */
  receive(from: ReplicaId, message: Prepare | Accept, chosenThrough: Instance): void {
    // Do not reject an equal ballot. Its proposer may send a message again if the reply was lost.
    if (compareBallots(message.ballot, this.promised_) < 0) return this.nack(from, message.ballot);
    switch (message.kind) {
      case 'prepare':
        return this.promise(from, message, chosenThrough);
      case 'accept':
        return this.accept(from, message, chosenThrough);
    }
  }

  /** Rejects a ballot. The nack contains the higher ballot that this acceptor has promised. */
  nack(to: ReplicaId, ballot: Ballot): void {
    this.outbox.send(to, { kind: 'nack', ballot, promised: this.promised_ });
  }

  /** Promises a ballot if it is higher than the current promise. */
  raisePromise(ballot: Ballot): void {
    if (compareBallots(ballot, this.promised_) > 0) this.record({ kind: 'promised', ballot });
  }

  /**
   * Votes for a value. Once the vote is durable, the acceptor sends `accepted` to the leader and to its own replica. Before the vote is
   * durable, it must not count towards a quorum, and this replica must not deliver the value.
   */
  vote(to: ReplicaId, ballot: Ballot, instance: Instance, value: Value, chosenThrough: Instance): void {
    this.record({ kind: 'voted', instance, ballot, value });
    this.outbox.send(this.self, { kind: 'accepted', ballot, instance, chosenThrough });
    if (to !== this.self) this.outbox.send(to, { kind: 'accepted', ballot, instance, chosenThrough });
  }

  /** Marks a vote as durable. Called when this replica receives its own `accepted` message, which is sent only after the vote is on disk. */
  synced(ballot: Ballot, instance: Instance): void {
    const vote = this.votes.get(instance);
    if (vote !== undefined && compareBallots(vote.ballot, ballot) === 0) vote.synced = true;
  }

  /** Removes the votes of all instances up to `through` from memory. The store must already have applied these instances. */
  forget(through: Instance): void {
    // Most votes stay. A loop over the keys alone does not load them from memory.
    for (const instance of this.votes.keys()) {
      if (instance > through) continue;
      this.voteBytes_ -= valueBytes((this.votes.get(instance) as HeldVote).value);
      this.votes.delete(instance);
    }
  }

  /** Restores the state from one record of this replica's log. */
  restore(record: AcceptorRecord | CopiedVote): void {
    if (record.kind === 'copied-vote') return this.restoreCopiedVote(record);
    this.apply(record);
    if (record.kind === 'voted') this.synced(record.ballot, record.instance);
  }

  /** Returns the acceptor's promise as a log record. The host re-appends this record so that the promise survives log truncation. */
  hardState(): AcceptorRecord[] {
    return compareBallots(this.promised_, NO_BALLOT) > 0 ? [{ kind: 'promised', ballot: this.promised_ }] : [];
  }

  /** Copies the votes for instances greater than `above`. The host re-appends them so that they survive log truncation. */
  votesAbove(above: Instance): CopiedVote[] {
    const kept: CopiedVote[] = [];
    for (let instance = above + 1; instance <= this.votedThrough; instance++) {
      const vote = this.votes.get(instance);
      if (vote !== undefined) kept.push({ kind: 'copied-vote', instance, ballot: vote.ballot, value: vote.value });
    }
    return kept;
  }

  private promise(from: ReplicaId, { ballot, firstInstance }: Prepare, chosenThrough: Instance): void {
    this.raisePromise(ballot);
    // The proposer fetches the values up to `chosenThrough` by catch-up. The promise lists every vote after that instance.
    const pages = this.pages(Math.max(firstInstance, chosenThrough + 1));
    pages.forEach((votes, page) => {
      const last = page === pages.length - 1;
      this.outbox.send(from, { kind: 'promise', ballot, firstInstance, page, last, votes, chosenThrough });
    });
    if (pages.length > 1) this.outbox.reached('paxos.promise-paged');
  }

  private accept(from: ReplicaId, { ballot, instance, value }: Accept, chosenThrough: Instance): void {
    const held = this.votes.get(instance);
    if (held === undefined || compareBallots(held.ballot, ballot) !== 0) {
      return this.vote(from, ballot, instance, value, chosenThrough);
    }
    invariant(sameValue(held.value, value), 'one-value-per-ballot', () => `${formatBallot(ballot)} at ${instance}`);
    this.outbox.send(from, { kind: 'accepted', ballot, instance, chosenThrough }); // The leader has missed the first answer.
  }

  /** Returns all votes from `firstInstance` on, in pages. If there are no votes, returns one empty page. */
  private pages(firstInstance: Instance): Vote[][] {
    let page: Vote[] = [];
    let bytes = 0;
    const pages = [page];
    for (let instance = firstInstance; instance <= this.votedThrough; instance++) {
      const vote = this.votes.get(instance);
      if (vote === undefined) continue;
      bytes += valueBytes(vote.value);
      if (bytes > this.pageBytes && page.length > 0) {
        pages.push((page = []));
        bytes = valueBytes(vote.value);
      }
      page.push({ instance, ballot: vote.ballot, value: vote.value });
    }
    return pages;
  }

  private restoreCopiedVote({ instance, ballot, value }: CopiedVote): void {
    invariant(compareBallots(ballot, this.promised_) <= 0, 'no-vote-exceeds-promise', () => formatBallot(ballot));
    this.hold({ instance, ballot, value, synced: true });
  }

  private hold(vote: HeldVote): void {
    const before = this.votes.get(vote.instance);
    this.voteBytes_ += valueBytes(vote.value) - (before === undefined ? 0 : valueBytes(before.value));
    this.votes.set(vote.instance, vote);
    this.votedThrough = Math.max(this.votedThrough, vote.instance);
  }

  private record(record: AcceptorRecord): void {
    this.outbox.persist(record);
    this.apply(record);
  }

  /** Applies a record to the promise and the votes. Only this method changes them, both in normal operation and after a restart. */
  private apply(record: AcceptorRecord): void {
    const { ballot } = record;
    invariant(
      compareBallots(ballot, this.promised_) >= 0,
      'promise-never-decreases',
      () => `${formatBallot(ballot)} after ${formatBallot(this.promised_)}`,
    );
    this.promised_ = ballot;
    if (record.kind === 'promised') return;
    invariant(compareBallots(ballot, this.promised_) <= 0, 'no-vote-exceeds-promise', () => formatBallot(ballot));
    this.hold({ instance: record.instance, ballot, value: record.value, synced: false });
  }
}
