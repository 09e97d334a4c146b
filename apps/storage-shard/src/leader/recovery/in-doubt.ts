import type { Clock } from '@synod/runtime';
import { type Lock, type TxnHandle, txnName } from '@synod/two-phase-commit';

/** Prepared transaction with an unknown outcome. `seenUs` is the time at which the current leader first saw the lock. */
export interface Doubt {
  readonly lock: Lock;
  readonly seenUs: number;
}

/** List of the transactions in doubt at this shard: prepared, with an unknown outcome. A new leader rebuilds the list from the store. */
export class InDoubt {
  private readonly doubts = new Map<string, Doubt>();

  constructor(private readonly clock: Clock) {}

  get size(): number {
    return this.doubts.size;
  }

  add(lock: Lock): void {
    this.doubts.set(txnName(lock.txn), { lock, seenUs: this.clock.monotonicUs() });
  }

  remove(txn: TxnHandle): void {
    this.doubts.delete(txnName(txn));
  }

  clear(): void {
    this.doubts.clear();
  }

  /** Returns the time since the shard's leader first saw the lock; 0 for an unknown lock. */
  ageUs(lock: Lock): number {
    const doubt = this.doubts.get(txnName(lock.txn));
    return doubt?.lock.attempt === lock.attempt ? this.clock.monotonicUs() - doubt.seenUs : 0;
  }

  /** Yields the locks that this leader first saw at least `ageUs` microseconds ago, oldest first. */
  *olderThan(ageUs: number): Iterable<Lock> {
    const seenBeforeUs = this.clock.monotonicUs() - ageUs;
    for (const { lock, seenUs } of this.doubts.values()) if (seenUs <= seenBeforeUs) yield lock;
  }
}
