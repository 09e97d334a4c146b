import type { Cancel, Timers } from '@synod/runtime';
import { type Decision, type Lock, outcomeOf, sameTxn, type TxnHandle } from '@synod/two-phase-commit';
import type { ShardResult } from '../../state/shard-state-machine';
import type { Leadership } from '../leadership';

interface Pending {
  readonly txn: TxnHandle;
  readonly outcome: Decision;
}

/**
 * Delays phase 2 of two-phase commit, so that a transaction's outcome can share a log entry with the shard's next write. The delay does not
 * slow the commit, because the client already has its answer.
 */
export class LazyResolves {
  /** Outcomes that have arrived and are not applied yet. */
  private readonly pending = new Set<Pending>();
  private readonly delayed: (() => void)[] = [];
  private cancelTimer: Cancel | undefined;

  constructor(
    private readonly leadership: Leadership,
    private readonly timers: Timers,
    private readonly delayUs: number,
  ) {}

  /**
   * Writes a transaction's outcome to the log at the next `flush`, or after the maximum delay at the latest. Resolves when the
   * transaction's locks are released.
   */
  async resolve(txn: TxnHandle, outcome: Decision): Promise<ShardResult> {
    const pending = { txn, outcome };
    this.pending.add(pending);
    this.cancelTimer ??= this.timers.after(this.delayUs, () => this.flush());
    try {
      await new Promise<void>((proceed) => this.delayed.push(proceed));
      return await this.leadership.propose({ kind: 'resolve', txn, outcome });
    } finally {
      this.pending.delete(pending);
    }
  }

  /** Reports whether a lock will soon be released, because the outcome of its transaction has already arrived. */
  releases(lock: Lock): boolean {
    return [...this.pending].some(
      ({ txn, outcome }) => sameTxn(txn, lock.txn) && outcomeOf(lock.attempt, outcome) !== 'undecided',
    );
  }

  /**
   * Proposes all delayed transaction outcomes immediately, so that they can share a log entry with the commands that the caller proposes.
   */
  flush(): void {
    if (this.cancelTimer === undefined) return;
    this.cancelTimer();
    this.cancelTimer = undefined;
    for (const proceed of this.delayed.splice(0)) proceed();
  }
}
