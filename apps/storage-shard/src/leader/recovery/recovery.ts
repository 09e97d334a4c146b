import { type Clock, type Log, type Patience, type Probes, SynodError } from '@synod/runtime';
import {
  type Decision,
  type DecisionRecord,
  type Lock,
  recover,
  sameTxn,
  type TxnHandle,
  txnName,
} from '@synod/two-phase-commit';
import type { RequestOf } from '@synod/messages';
import type { Leadership } from '../leadership';
import type { ShardHostOptions } from '../options';
import type { ShardRouter } from '../ports';

/** Number of round trips for which a commit without any failure holds its locks. */
const LOCK_ROUND_TRIPS = 5;
/** Usual age of a lock at which its coordinator counts as dead, so that recovery may abort the transaction. */
export const LOCK_ABANDONED_US = 5_000_000;

/** Finishes transactions whose coordinator has failed. Gets the decision from the transaction's anchor shard, and applies it to this shard. */
export class Recovery {
  /** Transactions in doubt (prepared, with an unknown outcome), each with the time at which this leader first saw the lock. */
  private readonly inDoubt = new Map<string, { readonly lock: Lock; readonly seenUs: number }>();
  /** Recoveries in progress, by transaction attempt. Several requests that wait for the same attempt share one recovery. */
  private readonly running = new Map<string, Promise<boolean>>();
  /** Latest transaction whose coordinator was taken for dead, and the limit that its lock had reached. */
  private abandoned: { readonly txn: TxnHandle; readonly limitUs: number } | undefined;

  constructor(
    private readonly leadership: Leadership,
    private readonly router: ShardRouter,
    private readonly options: ShardHostOptions & { readonly isFoundedLate: boolean },
    private readonly ports: { readonly clock: Clock; readonly log: Log; readonly probes: Probes },
    private readonly roundTripUs: () => number,
    private readonly patience: Patience,
  ) {}

  /** Number of transactions in doubt. Always 0 on a follower. */
  get inDoubtCount(): number {
    return this.inDoubt.size;
  }

  /** Replaces the list of transactions in doubt after a change of leadership. */
  reset(prepared: Iterable<{ readonly lock: Lock }>): void {
    this.inDoubt.clear();
    for (const { lock } of prepared) this.prepared(lock);
  }

  prepared(lock: Lock): void {
    this.inDoubt.set(txnName(lock.txn), { lock, seenUs: this.ports.clock.monotonicUs() });
  }

  released(lock: Lock): void {
    this.inDoubt.delete(txnName(lock.txn));
  }

  /** Returns the locks of the transactions in doubt, oldest first, each with the time since this leader first saw the lock. */
  doubts(): { readonly lock: Lock; readonly ageUs: number }[] {
    const nowUs = this.ports.clock.monotonicUs();
    return Array.from(this.inDoubt.values(), ({ lock, seenUs }) => ({ lock, ageUs: nowUs - seenUs }));
  }

  /** Returns the locks that have been in doubt for `sweepAfterUs`, the age at which the sweep looks up their outcome. */
  overdue(): Lock[] {
    return this.doubts().flatMap(({ lock, ageUs }) => (ageUs >= this.options.sweepAfterUs ? lock : []));
  }

  /**
   * Tries to resolve the transaction that holds `lock`. Skips recent locks, because their coordinators are probably still running.
   * @returns whether the transaction is resolved on this shard
   */
  settle(lock: Lock): Promise<boolean> {
    const doubt = this.inDoubt.get(txnName(lock.txn));
    const ageUs = doubt?.lock.attempt === lock.attempt ? this.ports.clock.monotonicUs() - doubt.seenUs : 0;
    if (ageUs < this.options.askAfterUs + LOCK_ROUND_TRIPS * this.roundTripUs()) return Promise.resolve(false);
    const limitUs = this.patience.us;
    if (ageUs >= limitUs) this.abandoned = { txn: lock.txn, limitUs };
    return this.once(lock, ageUs >= limitUs);
  }

  /** Records that the coordinator of a transaction has sent the outcome, and so was alive for as long as the lock was held. */
  outcomeArrived(txn: TxnHandle): void {
    const { abandoned, patience } = this;
    if (abandoned !== undefined && sameTxn(abandoned.txn, txn)) {
      this.abandoned = undefined;
      return patience.recordDelay(abandoned.limitUs);
    }
    const doubt = this.inDoubt.get(txnName(txn));
    if (doubt !== undefined) patience.recordDelay(this.ports.clock.monotonicUs() - doubt.seenUs);
  }

  /**
   * Aborts a transaction attempt that a client retry has superseded. A committed attempt stays committed.
   * @returns whether the old attempt is resolved on this shard
   */
  supersede(lock: Lock): Promise<boolean> {
    this.ports.probes.sometimes('earlier-attempt-superseded');
    return this.once(lock, true);
  }

  private once(lock: Lock, expired: boolean): Promise<boolean> {
    const name = `${txnName(lock.txn)}/${lock.attempt}`;
    const running = this.running.get(name);
    if (running !== undefined) return running;
    const started = this.attempt(lock, expired).finally(() => this.running.delete(name));
    this.running.set(name, started);
    return started;
  }

  private async attempt(lock: Lock, expired: boolean): Promise<boolean> {
    try {
      const outcome = await this.outcomeOf(lock, expired).catch((error: unknown) => this.abortIfForgotten(lock, error));
      if (outcome === undefined) return false;
      await this.leadership.propose({ kind: 'resolve', txn: lock.txn, outcome });
      return true;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.ports.log.debug('a transaction stays in doubt', {
        txn: txnName(lock.txn),
        reason: error.message,
      });
      return false;
    }
  }

  /**
   * Returns the outcome of the transaction that holds a lock, or undefined if it is undecided.
   * @param expired whether to try to abort an undecided transaction
   */
  private async outcomeOf(lock: Lock, expired: boolean): Promise<Decision | undefined> {
    const { txn } = lock;
    const step = recover(lock, await this.ask({ kind: 'status', shard: txn.anchor, txn }), expired);
    switch (step.kind) {
      case 'wait':
        return undefined;
      case 'resolve':
        return step.outcome;
      case 'decide': {
        const record = await this.ask({ kind: 'decide', shard: txn.anchor, txn, proposal: step.proposal });
        if (record.state === 'none') throw new SynodError('unavailable', `shard ${txn.anchor} has decided nothing`);
        this.ports.probes.sometimes(
          record.state === 'aborted' ? 'dead-coordinator-recovered' : 'recovery-lost-to-commit',
        );
        return record;
      }
    }
  }

  /**
   * Until its first safe point, a shard that was founded late can prepare a transaction from below the horizon. The horizon passed the
   * transaction before this shard existed, so it did not commit with this vote, and the anchor rejects it for good.
   */
  private abortIfForgotten({ attempt }: Lock, error: unknown): Decision {
    if (this.options.isFoundedLate && error instanceof SynodError && error.kind === 'expired')
      return { state: 'aborted', attempt };
    throw error;
  }

  private async ask(request: RequestOf<'status' | 'decide'>): Promise<DecisionRecord> {
    return (await this.router.send(request)).record;
  }
}
