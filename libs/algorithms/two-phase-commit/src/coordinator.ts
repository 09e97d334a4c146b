import { outcomeOf, type Decision } from './decision';
import type { ShardId, Timestamp, TxnHandle } from './types';

/** Participant's reply to a `prepare` or `commit-one-phase` request. */
export type Vote =
  /** Yes vote. The vote is durable, and the participant may no longer abort on its own. */
  | { readonly kind: 'yes'; readonly prepTs: Timestamp }
  /** No vote. If `final` is true, the shard holds no locks for this attempt and will never vote yes on it. */
  | { readonly kind: 'no'; readonly reason: string; readonly final: boolean }
  /** The shard holds the transaction's decision. The decision was made either by this request (a one-phase commit) or by an earlier one. */
  | { readonly kind: 'decided'; readonly record: Decision }
  /** The participant did not answer. It may still have prepared or even committed the transaction. */
  | { readonly kind: 'unreachable'; readonly reason: string };

export type CoordinatorInput =
  | { readonly kind: 'start' }
  | { readonly kind: 'voted'; readonly shard: ShardId; readonly vote: Vote }
  /** Answer of the anchor shard to `decide`. It contains the current decision record. */
  | { readonly kind: 'decided'; readonly record: Decision }
  /** The anchor shard did not answer `decide`. The request may still have taken effect. */
  | { readonly kind: 'decide-failed'; readonly reason: string }
  | { readonly kind: 'resolved'; readonly shard: ShardId }
  | { readonly kind: 'resolve-failed'; readonly shard: ShardId }
  /**
   * The client's deadline has passed. If votes are missing, the coordinator proposes an abort. If the coordinator is already waiting for
   * the decision, it replies `unknown`.
   */
  | { readonly kind: 'timeout' }
  /** Retry timer tick: the coordinator resends its failed messages. The host chooses the interval. */
  | { readonly kind: 'tick' };

export type Reply =
  /** Final outcome of the attempt. `conflict` means that another transaction prevented the commit, so the client should try again. */
  | { readonly kind: 'outcome'; readonly outcome: Decision; readonly conflict: boolean; readonly reason: string }
  /** The outcome is unknown, because the anchor shard did not answer `decide`. The transaction may have committed. */
  | { readonly kind: 'unknown'; readonly reason: string };

export type CoordinatorEffect =
  /** Phase 1: asks a shard to prepare the transaction. */
  | { readonly kind: 'prepare'; readonly shard: ShardId }
  /** Asks the anchor shard to vote and to decide in one step. The commit timestamp must be higher than `afterTs`. */
  | { readonly kind: 'commit-one-phase'; readonly shard: ShardId; readonly afterTs: Timestamp }
  /** Asks the anchor shard to record an abort, unless the attempt is already decided. */
  | { readonly kind: 'decide'; readonly proposal: Decision }
  /** Sends the result to the client. Each attempt has exactly one reply. */
  | { readonly kind: 'reply'; readonly reply: Reply }
  /** Phase 2: sends the outcome to a shard, which then resolves its locks. */
  | { readonly kind: 'resolve'; readonly shard: ShardId; readonly outcome: Decision }
  /** The coordinator has no more work, and the host may delete it. */
  | { readonly kind: 'finished' };

export interface CommitAttempt {
  readonly txn: TxnHandle;
  readonly attempt: number;
  /** Shards on which this attempt has read or written keys, without duplicates. */
  readonly participants: readonly ShardId[];
}

type State =
  | { readonly phase: 'idle' }
  | { readonly phase: 'preparing'; readonly votes: Map<ShardId, Timestamp> }
  | { readonly phase: 'deciding'; readonly proposal: Decision; readonly cause: Cause; readonly failed: boolean }
  | {
      readonly phase: 'resolving';
      readonly outcome: Decision;
      readonly waiting: Set<ShardId>;
      readonly failed: Set<ShardId>;
    }
  | { readonly phase: 'finished' };

/** Reason that the client receives if the attempt aborts. */
interface Cause {
  readonly conflict: boolean;
  readonly reason: string;
}

/** Abort reason sent to the client when the recovery protocol has aborted its transaction. */
const ABORTED_BY_RECOVERY: Cause = {
  conflict: true,
  reason: 'recovery aborted the transaction, because its coordinator seemed to have failed',
};

/**
 * Coordinator of one commit attempt.
 * Source: Gray, "Notes on Data Base Operating Systems", 1978 (two-phase commit); Mohan, Lindsay & Obermarck, TODS 1986 (presumed abort).
 * The anchor shard votes last and decides: Samaras et al., "Two-Phase Commit Optimizations", ICDE 1993 (last agent).
 * Differs from the papers: the coordinator does not store the decision. The anchor shard of the transaction stores the decision. So the
 * coordinator may crash at any time, and several coordinators may run the same attempt.
 */
export class Coordinator {
  private state: State = { phase: 'idle' };
  /** Participants other than the anchor shard. */
  private readonly others: readonly ShardId[];
  private replied = false;
  private retries = 0;

  /**
   * Creates the coordinator for one commit attempt.
   * @param retriesMax maximum number of retries per phase. After that, the coordinator leaves the transaction to the recovery protocol.
   */
  constructor(
    private readonly work: CommitAttempt,
    private readonly retriesMax: number,
  ) {
    this.others = work.participants.filter((shard) => shard !== work.txn.anchor);
  }

  get phase(): State['phase'] {
    return this.state.phase;
  }

  step(input: CoordinatorInput): readonly CoordinatorEffect[] {
    switch (input.kind) {
      case 'start':
        return this.start();
      case 'voted':
        return this.voted(input.shard, input.vote);
      case 'decided':
        return this.decided(input.record);
      case 'decide-failed':
        return this.decideFailed(input.reason);
      case 'resolved':
        return this.resolved(input.shard);
      case 'resolve-failed':
        return this.resolveFailed(input.shard);
      case 'timeout':
        return this.timeout();
      case 'tick':
        return this.tick();
    }
  }

  private start(): CoordinatorEffect[] {
    if (this.state.phase !== 'idle') return [];
    this.state = { phase: 'preparing', votes: new Map() };
    if (this.others.length === 0) return this.count(this.state.votes);
    return this.others.map((shard) => ({ kind: 'prepare', shard }));
  }

  private voted(shard: ShardId, vote: Vote): CoordinatorEffect[] {
    if (this.state.phase !== 'preparing') return []; // The vote is over, by an earlier no or by a timeout.
    switch (vote.kind) {
      case 'yes':
        if (this.state.votes.has(shard)) return [];
        this.state.votes.set(shard, vote.prepTs);
        return this.count(this.state.votes);
      case 'no': {
        const cause = { conflict: true, reason: vote.reason };
        if (!vote.final) return this.abort(cause);
        const holders = this.others.filter((other) => other !== shard);
        return this.finish({ state: 'aborted', attempt: this.work.attempt }, cause, holders);
      }
      case 'unreachable':
        // The shard may have committed the transaction in one phase. So the coordinator only proposes an abort, and the decision record
        // shows the outcome.
        return this.abort({ conflict: false, reason: vote.reason });
      case 'decided':
        return this.finish(vote.record, ABORTED_BY_RECOVERY);
    }
  }

  private count(votes: ReadonlyMap<ShardId, Timestamp>): CoordinatorEffect[] {
    if (!this.others.every((shard) => votes.has(shard))) return []; // Invariant `commit-needs-every-vote`.
    const afterTs = [...votes.values()].reduce((a, b) => (a > b ? a : b), 0n);
    return [{ kind: 'commit-one-phase', shard: this.work.txn.anchor, afterTs }];
  }

  /**
   * Proposes an abort to the anchor shard, which stores the decision. The proposal has no effect if another coordinator has already
   * committed the attempt.
   */
  private abort(cause: Cause): CoordinatorEffect[] {
    const proposal: Decision = { state: 'aborted', attempt: this.work.attempt };
    this.state = { phase: 'deciding', proposal, cause, failed: false };
    return [{ kind: 'decide', proposal }];
  }

  private decided(record: Decision): CoordinatorEffect[] {
    if (this.state.phase !== 'deciding') return [];
    return this.finish(record, this.state.cause);
  }

  /** Sends the outcome to the client and to every shard that may hold locks. */
  private finish(outcome: Decision, cause: Cause, holders = this.others): CoordinatorEffect[] {
    if (outcomeOf(this.work.attempt, outcome) === 'undecided') return []; // The record is about an earlier attempt.
    const effects = this.reply({ kind: 'outcome', outcome, ...causeOf(outcome, cause) });
    this.retries = 0;
    this.state = { phase: 'resolving', outcome, waiting: new Set(holders), failed: new Set() };
    for (const shard of holders) effects.push({ kind: 'resolve', shard, outcome });
    return holders.length === 0 ? [...effects, ...this.end()] : effects;
  }

  private decideFailed(reason: string): CoordinatorEffect[] {
    if (this.state.phase !== 'deciding') return [];
    this.retries++;
    if (this.retries <= this.retriesMax) {
      this.state = { ...this.state, failed: true };
      return [];
    }
    return [...this.reply({ kind: 'unknown', reason }), ...this.end()];
  }

  private resolved(shard: ShardId): CoordinatorEffect[] {
    if (this.state.phase !== 'resolving') return [];
    this.state.waiting.delete(shard);
    this.state.failed.delete(shard);
    return this.state.waiting.size > 0 ? [] : this.end();
  }

  private resolveFailed(shard: ShardId): CoordinatorEffect[] {
    if (this.state.phase === 'resolving' && this.state.waiting.has(shard)) this.state.failed.add(shard);
    return [];
  }

  private timeout(): CoordinatorEffect[] {
    switch (this.state.phase) {
      case 'preparing':
        return this.abort({ conflict: false, reason: 'not all participants voted in time' });
      case 'deciding':
        // The coordinator continues after this reply. It may still learn the outcome later, and then releases the locks.
        return this.reply({ kind: 'unknown', reason: 'the anchor shard did not confirm the decision in time' });
      case 'idle':
      case 'resolving':
      case 'finished':
        return [];
    }
  }

  private tick(): CoordinatorEffect[] {
    switch (this.state.phase) {
      case 'deciding': {
        if (!this.state.failed) return [];
        this.state = { ...this.state, failed: false };
        return [{ kind: 'decide', proposal: this.state.proposal }];
      }
      case 'resolving':
        return this.resolveAgain(this.state);
      case 'idle':
      case 'preparing':
      case 'finished':
        return [];
    }
  }

  private resolveAgain(state: State & { phase: 'resolving' }): CoordinatorEffect[] {
    if (state.failed.size === 0) return [];
    this.retries++;
    if (this.retries > this.retriesMax) return this.end();
    const again = [...state.failed];
    state.failed.clear();
    return again.map((shard) => ({ kind: 'resolve', shard, outcome: state.outcome }));
  }

  private end(): CoordinatorEffect[] {
    this.state = { phase: 'finished' };
    return [{ kind: 'finished' }];
  }

  private reply(reply: Reply): CoordinatorEffect[] {
    if (this.replied) return [];
    this.replied = true;
    return [{ kind: 'reply', reply }];
  }
}

function causeOf(outcome: Decision, cause: Cause): Cause {
  return outcome.state === 'committed' ? { conflict: false, reason: '' } : cause;
}
