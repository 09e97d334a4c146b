// Two-phase commit as textbooks teach it. Synod does not use this code; the playground runs it for comparison.
import type { Timers } from '@synod/runtime';
import type { Holder, Payment } from './bank';

export type Letter = { readonly txn: number } & (
  | { readonly kind: 'request'; readonly parts: Readonly<Record<string, Payment>> }
  | { readonly kind: 'prepare'; readonly changes: Payment }
  | { readonly kind: 'vote'; readonly yes: boolean }
  | { readonly kind: 'ask' }
  | { readonly kind: 'decision' | 'outcome'; readonly commit: boolean }
);

export type Send = (to: string, letter: Letter) => void;

export const COORDINATOR = 'coordinator-1';
const VOTE_TIMEOUT_US = 2_000_000;
const ASK_PERIOD_US = 2_000_000;

interface Poll {
  readonly client: string;
  readonly participants: readonly string[];
  readonly yes: Set<string>;
}

export class TextbookCoordinator {
  private readonly polls = new Map<number, Poll>();

  /** @param decisions the coordinator's disk: for each transaction, whether it has committed */
  constructor(
    private readonly decisions: Map<number, boolean>,
    private readonly send: Send,
    private readonly timers: Timers,
  ) {}

  receive(from: string, letter: Letter): void {
    if (letter.kind === 'request') this.begin(from, letter.txn, letter.parts);
    else if (letter.kind === 'vote') this.count(from, letter.txn, letter.yes);
    else if (letter.kind === 'ask') this.answer(from, letter.txn);
  }

  /** Phase 1: asks every participant to prepare. */
  private begin(client: string, txn: number, parts: Readonly<Record<string, Payment>>): void {
    if (this.polls.has(txn) || this.decisions.has(txn)) return;
    this.polls.set(txn, { client, participants: Object.keys(parts), yes: new Set() });
    for (const [to, changes] of Object.entries(parts)) this.send(to, { kind: 'prepare', txn, changes });
    this.timers.after(VOTE_TIMEOUT_US, () => this.decide(txn, false));
  }

  /** Counts a vote. One no aborts the transaction; only the last yes commits it. */
  private count(from: string, txn: number, yes: boolean): void {
    const poll = this.polls.get(txn);
    if (!yes) this.decide(txn, false);
    else if (poll?.yes.add(from).size === poll?.participants.length) this.decide(txn, true);
  }

  /** Phase 2: stores the decision on this one machine, and announces it. */
  private decide(txn: number, commit: boolean): void {
    const poll = this.polls.get(txn);
    if (poll === undefined) return;
    this.polls.delete(txn);
    this.decisions.set(txn, commit);
    for (const to of poll.participants) this.send(to, { kind: 'decision', txn, commit });
    this.send(poll.client, { kind: 'outcome', txn, commit });
  }

  /** Answers a participant that asks for a transaction's decision. A transaction that was undecided at a crash counts as aborted. */
  private answer(to: string, txn: number): void {
    if (this.polls.has(txn)) return;
    const commit = this.decisions.get(txn) ?? false;
    this.decisions.set(txn, commit);
    this.send(to, { kind: 'decision', txn, commit });
  }
}

/** State that a participant keeps across crashes. */
export interface ParticipantDisk {
  readonly balances: Map<Holder, number>;
  /** Transaction for which this participant has voted yes. The transaction holds the lock. */
  prepared: { readonly txn: number; readonly changes: Payment } | undefined;
  readonly finished: Set<number>;
}

export class TextbookParticipant {
  constructor(
    private readonly disk: ParticipantDisk,
    private readonly send: Send,
    private readonly timers: Timers,
  ) {
    if (disk.prepared !== undefined) this.askWhileInDoubt(disk.prepared.txn);
  }

  receive(_from: string, letter: Letter): void {
    if (letter.kind === 'prepare') this.prepare(letter.txn, letter.changes);
    else if (letter.kind === 'decision') this.finish(letter.txn, letter.commit);
  }

  /** Takes the lock and votes yes, unless another transaction holds the lock. */
  private prepare(txn: number, changes: Payment): void {
    if (this.disk.finished.has(txn)) return;
    if (this.disk.prepared === undefined) {
      this.disk.prepared = { txn, changes };
      this.askWhileInDoubt(txn);
    }
    this.send(COORDINATOR, { kind: 'vote', txn, yes: this.disk.prepared.txn === txn });
  }

  /**
   * Asks the coordinator until it answers. The participant can do nothing else. It may not abort, because the coordinator may have
   * committed. It may not commit, because another participant may have voted no.
   */
  private askWhileInDoubt(txn: number): void {
    this.timers.after(ASK_PERIOD_US, () => {
      if (this.disk.prepared?.txn !== txn) return;
      this.send(COORDINATOR, { kind: 'ask', txn });
      this.askWhileInDoubt(txn);
    });
  }

  /** Applies or drops the changes, and releases the lock. */
  private finish(txn: number, commit: boolean): void {
    const { prepared, balances, finished } = this.disk;
    finished.add(txn);
    if (prepared?.txn !== txn) return;
    if (commit) for (const [name, balance] of balances) balances.set(name, balance + (prepared.changes[name] ?? 0));
    this.disk.prepared = undefined;
  }
}
